// Who can take over from a master that works: pure functions of what the members
// have reported. The choice is about convenience, not safety: the promotion is
// that of any failover.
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
struct Hindrance {
  absl::Status status;     // OK: nothing does
  bool transient = false;  // it should go away by itself, and soon
};

struct Succession {
  const Instance* successor = nullptr;  // nullptr: see `hindrance`
  Hindrance hindrance = {};
};

// Checks `target`. If that is empty, chooses among the members that follow
// `master`: by priority, then by position.
Succession ChooseSuccessor(const Topology& topology, const Instance& master,
                           const std::string& target, MonoTime now);

// Whether the others can commit once this node is gone. If they cannot, a
// successor would only take writes that are not replicated.
Hindrance CheckQuorumWithoutSelf(const Topology& topology, MonoTime now);

// Has the peers that are up pinged again soon after each answer, so that the end
// of a transient hindrance is noticed quickly. Call it in each step of the wait.
void PollPeers(Topology& topology, MonoTime now);

// Chooses `successor` instead, if it is as good as the chosen member.
void PreferSuccessor(const replication::Configuration& configuration,
                     const replication::MemberView& successor, Selection& selection);

// For PromoteRequest::interim.
bool IsInterim(const replication::Configuration& configuration,
               const replication::MemberView& chosen,
               const std::vector<replication::MemberView>& promised);

// For PromoteRequest::preferred.
std::string PreferredTo(const replication::Configuration& configuration,
                        const replication::MemberView& chosen,
                        const std::vector<replication::MemberView>& promised);

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_FAILOVER_SUCCESSOR_H_
