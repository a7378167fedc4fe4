// Decides whether a server without a group joins one, founds one, or waits. Pure.
//
// It joins if a server that it knows has its group. It waits while such a server is loading, or is a
// better founder: one with a backup, and then one without `replicaof`. Otherwise:
//
//   initial-members     it founds a group when all of them answer
//   strict              it founds none
//   no replicaof        it founds a group when all known servers answer, or after the grace period
//   Vigil's replicaof   likewise if it has a dump; without one, all must answer
//   another replicaof   it founds none
//
// Two servers that reach each other never both found a group. A server shows `may_found` before its
// last probe, and founds only if no other server shows it. It withdraws `may_found` for a better
// founder (Burns' algorithm for mutual exclusion).
#ifndef VIGIL_SERVER_PLACEMENT_BOOTSTRAP_H_
#define VIGIL_SERVER_PLACEMENT_BOOTSTRAP_H_

#include <string>

#include "vigil/server/placement/placement_state.h"
#include "vigil/server/placement/server_facts.h"

namespace vigil::redis {

struct BootstrapPlan {
  enum Kind {
    kWait,   // `text` tells an operator why; empty: for its master
    kDefer,  // likewise, but for a server that will soon have a group
    kJoin,   // through the address `text`
    kFound,
  };
  Kind kind = kWait;
  std::string text = {};
  bool may_found = false;  // for ServerFacts
};

// `probes` has all servers that this one knows. `waited`: since the start, or the last kDefer.
BootstrapPlan PlanBootstrap(const PlacementSettings& settings, const PlacementState& state,
                            const Probes& probes, absl::Duration waited);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PLACEMENT_BOOTSTRAP_H_
