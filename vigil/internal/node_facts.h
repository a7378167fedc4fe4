// The plain values that pass between vigil-server's placement and its node. This header is not
// installed.
#ifndef VIGIL_INTERNAL_NODE_FACTS_H_
#define VIGIL_INTERNAL_NODE_FACTS_H_

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#pragma GCC visibility push(default)
namespace vigil {

// Where the first data of a group came from. The numbers are tags in stored lineages.
enum class Origin {
  kEmpty = 1,    // also every group that version 0.4 has founded
  kOwnDump = 2,  // a file of Redis that the founder had loaded or saved before
  kBackup = 4,   // a file or a directory that somebody has put there
};

// What a node says about itself and its group. All of it is read from the node's own state.
struct NodeFacts {
  struct Member {
    std::string name;
    std::string address;
    bool votes = false;
  };

  std::string name = {};
  std::string address = {};
  uint64_t id = 0;
  bool votes = false;
  bool listed = false;  // as a voter or as a read replica, under its present identity
  bool promotable = false;
  bool is_founder = false;                      // of its group, under its present identity
  std::pair<uint64_t, uint64_t> position = {};  // the epoch and index of its last record

  // The name of the node itself, or of the master to which its link is up. Empty: it has none.
  std::string master = {};
  std::string master_address = {};

  uint64_t lineage = 0;  // 0: the node has no group yet
  Origin origin = Origin::kEmpty;
  // By the founder's wall clock. A group that has detached from another has the other's time.
  uint64_t founded_ms = 0;
  bool strict = false;
  std::vector<Member> members = {};
  uint64_t members_version = 0;
  uint64_t recovery = 0;  // the epoch of the last takeover or forced recovery

  std::string note = {};  // SharedPort::note; empty for version 0.4

  // The rest is known only of the own node.
  bool syncing = false;                    // it has no `master` until the full sync ends
  bool chained = false;                    // it observes through a replica
  bool retired = false;                    // see NodeStatus
  bool watched = false;                    // a sentinel has pinged it since its start
  bool witnessed = false;                  // the sentinels agree on its group
  std::vector<std::string> replicas = {};  // the addresses of those that are linked

  bool has_group() const { return lineage != 0; }
  bool has_master() const { return !master.empty(); }
  bool is_master() const { return has_master() && master == name; }
  int voters() const { return static_cast<int>(std::ranges::count(members, true, &Member::votes)); }
  // Whether the node is one of several voters.
  bool shares_votes() const { return votes && voters() > 1; }
  // Returns nullptr if the group has no voter or read replica of that name.
  const Member* Find(const std::string& node) const {
    const auto found = std::ranges::find(members, node, &Member::name);
    return found == members.end() ? nullptr : &*found;
  }
};

// How a server's node finds or founds its group. It may change while the node runs.
struct NodeRoute {
  // In place of Options::join. Empty: a node without a group founds one.
  std::vector<std::string> seeds = {};
  // The seed that an operator has named; empty: none. A tunnel may begin at this address.
  std::string operators_seed = {};
  // Whether the node stays with that seed if the seed is a replica (sentinel::Options::upstream).
  bool may_chain = false;
  // The address of the member that is to be master if the group restarts and no majority appears
  // (sentinel/witness/takeover.h).
  std::string initial_master = {};
  // Of a group that the node founds. The time 0 means now.
  Origin origin = Origin::kEmpty;
  uint64_t founded_ms = 0;
  // Whether other nodes can call this one. If not, it must not get a vote.
  bool accepts_calls = true;

  friend bool operator==(const NodeRoute&, const NodeRoute&) = default;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_INTERNAL_NODE_FACTS_H_
