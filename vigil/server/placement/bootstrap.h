// Decides whether a server without a group joins a group, founds a new group, or waits. Pure.
//
// The server joins if one of its known servers is in the group that it belongs to. It waits while a
// known server is loading its data, or is better suited to found the group. A server that has a
// backup to restore is best suited, followed by a server without `replicaof`. In all other cases,
// the server's settings decide when it founds a group:
//
//   The server has                  It founds a group
//   initial-members                 when all of those members answer
//   write-ack quorum ("strict")     never
//   no replicaof                    when all known servers answer, or after kGracePeriod
//   a replicaof written by Vigil    when all known servers answer; also after kGracePeriod if it
//                                   has an RDB or append-only file to load
//   a replicaof set by an operator  never
//
// A server with a disk and a new backup does not join a group that has writes, unless an operator
// has set its `replicaof`, the group still lists it, or it is a replica and the group has begun with
// a backup, too. It waits for the operator's choice.
//
// Two servers that can reach each other never both found a group. A server publishes `may_found`
// before its last probe, and founds a group only if no other server publishes that flag. It clears
// `may_found` if it sees a better founder (Burns' algorithm for mutual exclusion).
#ifndef VIGIL_SERVER_PLACEMENT_BOOTSTRAP_H_
#define VIGIL_SERVER_PLACEMENT_BOOTSTRAP_H_

#include <string>

#include "vigil/server/placement/placement_state.h"
#include "vigil/server/placement/server_facts.h"

namespace vigil::redis {

struct BootstrapPlan {
  enum Kind {
    kWait,      // `text` is the reason, or empty if the server just waits for its master.
    kDefer,     // Like kWait, but waits for a server that has a group or will soon have one.
    kConflict,  // Like kWait, but an operator must choose between a backup and a group's writes.
    kJoin,      // Join the group of the server at the address `text`.
    kFound,
  };
  Kind kind = kWait;
  std::string text = {};
  bool may_found = false;  // The value to publish as ServerFacts::may_found.
};

// `probes` must have an entry for every known server. `waited` is the time since the start or since
// the last kDefer.
BootstrapPlan PlanBootstrap(const PlacementSettings& settings, const PlacementState& state,
                            const Probes& probes, absl::Duration waited);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PLACEMENT_BOOTSTRAP_H_
