// PlacementState: what a server remembers of its placement, beside its data. Pure.
#ifndef VIGIL_SERVER_PLACEMENT_PLACEMENT_STATE_H_
#define VIGIL_SERVER_PLACEMENT_PLACEMENT_STATE_H_

#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/redis/config/endpoint.h"
#include "vigil/redis/config/lines.h"

namespace vigil::redis {

// Addresses are "host:port".
struct PlacementState {
  std::string name = {};     // of its node
  std::string address = {};  // at the last start
  // Its `replicaof`, as commands and failovers have changed it. Empty: none.
  std::string master = {};
  // The one in its file. If a start finds another one there, that is an order.
  std::string file_master = {};
  bool ordered =
      false;  // `master` is an operator's order, which is not fulfilled yet
  bool voted = false;  // it has been one of several voters in this group

  bool replicated = false;  // its group has other nodes

  // It is empty and has no `master`, but other servers may know a group for it.
  bool undecided = false;

  // An operator has made it leave its former group, whose claims count only if that has sentinels.
  bool detached = false;

  // `master` is a real Redis. This server then has a group of its own, which follows that.
  bool follows_redis = false;
  // It has served keys for long, as master of this group. If it is a wiped member, the
  // application has gone on without the old data.
  bool established = false;
  // Its group is strict, has keys, and has met an older group of its name at this address.
  // It takes no writes until an operator has decided.
  std::string superseded_by = {};
  // Of its node, as the sentinels last told it. Zero: not known.
  absl::Duration down_after = {};

  // Through which its node joins a group; its own address makes it wait. Empty: it founds one.
  std::string seed() const {
    return undecided ? address : follows_redis ? "" : master;
  }

  // Whether a new node gets its data from no other server.
  bool founds() const { return seed().empty() && !follows_redis; }

  // Who may be master without an election: SentinelOptions::initial_master.
  std::string initial_master() const {
    return master.empty() || follows_redis ? address : master;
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
