// Chooses the successor for a handover from a working master, by pure functions of what the members
// have reported. The choice does not affect safety, because the successor is promoted by the same
// steps as in any other failover.
#ifndef VIGIL_SENTINEL_FAILOVER_SUCCESSOR_H_
#define VIGIL_SENTINEL_FAILOVER_SUCCESSOR_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "engine/concurrency/clock.h"
#include "sentinel/detection/topology.h"
#include "sentinel/failover/replica_selection.h"

namespace vigil::sentinel {

// What keeps a master from handing over. The codes are those of Admin::Failover.
struct HandoverObstacle {
  absl::Status status;     // OK if nothing prevents the handover.
  bool transient = false;  // True if the obstacle should soon go away by itself.
};

struct Succession {
  const Instance* successor = nullptr;  // If null, `obstacle` says why.
  HandoverObstacle obstacle = {};
};

// Checks that `target` can succeed `master`. If `target` is empty, chooses among the members that
// follow `master`, by priority and then by position.
Succession ChooseSuccessor(const Topology& topology, const Instance& master,
                           const std::string& target, MonoTime now);

// Checks that the other members can commit once this node is gone. If they cannot, a successor
// would only take writes that are not replicated.
HandoverObstacle CheckQuorumWithoutSelf(const Topology& topology, MonoTime now);

// Schedules the next ping to each live peer soon after its last answer, so that the end of a
// transient obstacle is noticed quickly. Call it in each step of the wait.
void PollPeers(Topology& topology, MonoTime now);

// Changes `selection` to `successor`, if `successor` is as good a candidate as the member that
// `selection` has chosen.
void PreferSuccessor(const replication::Configuration& configuration,
                     const replication::MemberView& successor, Selection& selection);

// Returns true if `chosen` should only pass on its log and then hand over
// (PromoteRequest::interim).
bool IsInterim(const replication::Configuration& configuration,
               const replication::MemberView& chosen,
               const std::vector<replication::MemberView>& promised);

// Returns the member with a better priority to which `chosen` should later hand over, or an empty
// string (PromoteRequest::preferred).
std::string PreferredTo(const replication::Configuration& configuration,
                        const replication::MemberView& chosen,
                        const std::vector<replication::MemberView>& promised);

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_FAILOVER_SUCCESSOR_H_
