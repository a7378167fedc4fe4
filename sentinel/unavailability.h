// Why the group has no master that can commit writes, as one sentinel sees it, in words for the
// operator. Pure.
#ifndef VIGIL_SENTINEL_UNAVAILABILITY_H_
#define VIGIL_SENTINEL_UNAVAILABILITY_H_

#include <string>

#include "sentinel/detection/master_health.h"
#include "sentinel/detection/topology.h"

namespace vigil::sentinel {

// Advice that is appended to the reason if a promotion may never become possible.
inline constexpr char kRecoveryHint[] =
    ". If too many members are gone for good, recover the group from those that are left "
    "(docs/recovery.md: When a majority is gone for good)";

// Returns true if there is a master that accepts writes, and a commit quorum is reachable.
bool ReachesQuorum(const Topology& topology);

// Returns the reason, or an empty string if ReachesQuorum().
std::string UnavailableReasonOfGroup(const Topology& topology, const MasterHealth& health);

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_UNAVAILABILITY_H_
