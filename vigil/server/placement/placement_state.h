// PlacementState: what a server remembers of its placement, beside its data. Pure.
#ifndef VIGIL_SERVER_PLACEMENT_PLACEMENT_STATE_H_
#define VIGIL_SERVER_PLACEMENT_PLACEMENT_STATE_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/redis/config/endpoint.h"
#include "vigil/redis/config/lines.h"
#include "vigil/server/placement/server_facts.h"

namespace vigil::redis {

// Addresses are "host:port".
struct PlacementState {
  // What `master` is to it.
  enum class Intent {
    kNone,       // its master, or a way to that
    kUndecided,  // not yet: it is empty, and waits to hear of a group
    kOrdered,    // an operator's order, which is not fulfilled yet
    kFoundForRedis,  // a real Redis, which it will follow once it has a group of its own
    kFollowRedis,
  };
  // What it has been in its present group.
  enum class Company {
    kAlone,
    kDetached,  // an operator has made it leave its former group, and no sentinel names it
    kReplicated,  // one of several nodes
    kVoted,       // one of several voters
  };

  std::string name = {};     // of its node
  std::string address = {};  // at the last start
  // Its `replicaof`, as commands and failovers have changed it. Empty: none.
  std::string master = {};
  // The one in its file. If a start finds another one there, that is an order.
  std::string file_master = {};
  Intent intent = Intent::kNone;
  Company company = Company::kAlone;
  History history = History::kEmpty;
  // The names of the voters with which it has been in this group, the latest last.
  std::vector<std::string> peers = {};
  // The address of a rival that outranks its group. It takes no writes.
  std::string superseded_by = {};
  // Of its node, as the sentinels last told it. Zero: not known.
  absl::Duration down_after = {};

  bool is_for_redis() const {
    return intent == Intent::kFoundForRedis || intent == Intent::kFollowRedis;
  }
  bool voted() const { return company == Company::kVoted; }
  bool has_company() const { return company >= Company::kReplicated; }

  // Through which its node joins a group; its own address makes it wait. Empty: it founds one.
  std::string seed() const {
    return intent == Intent::kUndecided ? address
           : is_for_redis()             ? ""
                                        : master;
  }

  // Whether a new node gets its data from no other server.
  bool founds() const { return seed().empty() && !is_for_redis(); }

  // Who may be master without an election: SharedPort::initial_master.
  std::string initial_master() const {
    return master.empty() || is_for_redis() ? address : master;
  }

  std::string Encode() const;
  static absl::StatusOr<PlacementState> Decode(const ConfigFile& file);

  friend bool operator==(const PlacementState&,
                         const PlacementState&) = default;
};

// The name of a new node. A server that has lost its disk gets its old one, and a stranger
// that has only got its IP address does not.
std::string NodeNameOf(const std::string& machine, const Endpoint& address);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PLACEMENT_PLACEMENT_STATE_H_
