// The plain values that a node exchanges with vigil-server's placement logic, which decides which
// group the server belongs to. This header is not installed.
#ifndef VIGIL_INTERNAL_NODE_FACTS_H_
#define VIGIL_INTERNAL_NODE_FACTS_H_

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace vigil::engine {
class Engine;
}  // namespace vigil::engine

#pragma GCC visibility push(default)
namespace vigil {

// Where the first data of a group came from. The numbers are stored as part of the lineage (the
// identity of the data set), and must not change.
enum class Origin {
  kEmpty = 1,    // The group started empty, or its lineage is too old to record an origin.
  kOwnDump = 2,  // A Redis file that the founding node had itself loaded or saved before.
  kBackup = 4,   // A file or directory that an operator has provided.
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
  // True if the group records the node's current identity as a voter or read replica.
  bool listed = false;
  bool has_sound_data = false;  // False if the disk has failed, or the data are an old copy.
  bool promotable = false;      // True if the data are sound, and the priority is above 0.
  std::pair<uint64_t, uint64_t> position = {};  // The epoch and index of the node's last record.

  // The node's own name if it is the master, or else the name of the master that it is linked to.
  // Empty if there is no such master.
  std::string master = {};
  std::string master_address = {};

  uint64_t lineage = 0;  // The identity of the data set, or 0 if the node has no group yet.
  Origin origin = Origin::kEmpty;
  // When the group was founded, by the founder's wall clock. A group that has detached from another
  // group inherits that group's time.
  uint64_t founded_ms = 0;
  bool strict = false;
  std::vector<Member> members = {};
  uint64_t members_version = 0;
  // The epoch in which the group last continued without a majority, by a single node's takeover or
  // by a forced recovery.
  uint64_t recovery = 0;

  // Free text that the node's server attaches to its answers (SharedPort::note).
  std::string note = {};

  // The remaining fields are set only for the local node.
  bool syncing = false;  // True during a full sync. `master` is empty until the sync ends.
  bool chained = false;  // True if the node follows a replica, not the master.
  // True if the group no longer accepts the node's identity (NodeStatus::retired).
  bool retired = false;
  bool watched = false;  // True if a sentinel has pinged the node since it started.
  // On a master, true if the sentinels agree that this node is the master or should be. On a
  // replica, true if they agree on any node of its group, including this node.
  bool witnessed = false;
  std::vector<std::string> replicas = {};  // The addresses of the linked replicas.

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

// How a server's node finds or founds its group. The route may change while the node runs.
struct NodeRoute {
  // The addresses to join, in place of Options::join. If empty, a node without a group founds a new
  // group.
  std::vector<std::string> seeds = {};
  // The address in `seeds` that an operator has configured, if any. It may lead through a tunnel or
  // proxy, and so differ from the target node's own address.
  std::string operators_seed = {};
  // Applies if the node at `operators_seed` is itself a replica. If true, this node may replicate
  // through that replica instead of from the master (sentinel::Options::upstream).
  bool may_chain = false;
  // The address of the member that is to be master if the group restarts and no majority appears
  // (sentinel/witness/takeover.h).
  std::string initial_master = {};
  // The name of the master that the node waits for after a stop of all servers, or empty
  // (sentinel::Options::awaited_master).
  std::string awaited_master = {};
  // If not null, the node founds its group with these data. REQUIRES: `seeds` is empty.
  std::shared_ptr<const engine::Engine> backup = {};
  // The origin to record if the node founds a group.
  Origin origin = Origin::kEmpty;
  // Whether other nodes can connect to this node. If they cannot, this node must not get a vote.
  bool accepts_calls = true;
  // If not empty, the node refuses replicas with this reason while it is alone in its group.
  std::string refusal_when_alone = {};

  friend bool operator==(const NodeRoute&, const NodeRoute&) = default;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_INTERNAL_NODE_FACTS_H_
