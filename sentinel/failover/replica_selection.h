// Decides which members to fence and which one to promote, by pure functions of the members'
// answers. Each decision comes with its reasons in words. A member is *formed* if it has lost
// nothing that it acknowledged. N is the number of members, and F the size of a fence quorum, which
// overlaps every commit quorum. Two rules allow a promotion:
//
//   fence quorum   F formed members of one lineage have answered. Every write
//                  that a quorum acknowledged is on one of them, and the member
//                  with the greatest position has them all.
//   all members    All N members have answered, but too few are formed (all
//                  lost power), or the group is new and its members are not
//                  recorded yet. The member with the greatest position is promoted,
//                  even if it is not formed, because no better log exists. Choosing a
//                  formed member with a shorter log would gain nothing: it would first
//                  have to copy the missing records, and would then have the same log.
//                  The model in tests/model includes this rule.
//
// The first rule fences formed members only. Fencing an unformed one would gain nothing, and would
// stop a working master from syncing it.
#ifndef VIGIL_SENTINEL_FAILOVER_REPLICA_SELECTION_H_
#define VIGIL_SENTINEL_FAILOVER_REPLICA_SELECTION_H_

#include <optional>
#include <string>
#include <vector>

#include "replication/protocol/member_messages.h"
#include "sentinel/detection/topology.h"
#include "sentinel/protocol/status.h"

namespace vigil::sentinel {

enum class PromotionRule { kFenceQuorum, kAllMembers };

// Reasons why a member should not be master, from weak to strong. The member is promoted anyway if
// it alone has the greatest position, and then hands over (successor.h).
enum class Reluctance { kNone, kUnhealthy, kPriorityZero };
inline Reluctance ReluctanceOf(const replication::MemberView& view) {
  if (view.priority == 0) return Reluctance::kPriorityZero;
  return view.application_healthy ? Reluctance::kNone : Reluctance::kUnhealthy;
}

// All functions in this file ignore nodes that are not members, or that run on an old copy of a
// member's data_dir.

struct FencePlan {
  std::optional<PromotionRule> rule;  // Nullopt if nobody could be promoted.
  std::vector<std::string> targets;   // The names of the members to fence.
  std::string why;
};
FencePlan PlanFence(const replication::Configuration& configuration,
                    const std::vector<replication::MemberView>& views);

// True if `promised`, the members that have accepted the fence for the new epoch, satisfy `rule`.
bool EnoughPromised(PromotionRule rule, const replication::Configuration& configuration,
                    const std::vector<replication::MemberView>& promised);

struct Selection {
  std::optional<replication::MemberView> chosen;
  std::string why;
};
// Chooses the member to promote. REQUIRES: EnoughPromised() is true for the same arguments.
Selection SelectReplica(PromotionRule rule, const replication::Configuration& configuration,
                        const std::vector<replication::MemberView>& promised);

// The configuration that a promotion records. If none is recorded yet, it is `configuration` with
// the identities that the members answered with; else it is `configuration` unchanged.
replication::Configuration ConfigurationToRecord(
    const replication::Configuration& configuration,
    const std::vector<replication::MemberView>& promised);

// Returns a line such as "b accepts the new epoch at position 2/120, priority 100".
std::string DescribeCandidate(const replication::MemberView& view);

// Every node that is monitored, with what keeps it from being promoted.
std::vector<Candidate> CandidatesIn(const Topology& topology);

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_FAILOVER_REPLICA_SELECTION_H_
