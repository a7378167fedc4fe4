// Which members to fence and which one to promote: pure functions of the
// members' answers. Each decision comes with its reasons in words. Two rules
// allow a promotion:
//
//   fence quorum   F formed members of one lineage have answered. Every write
//                  that a quorum acknowledged is on one of them, and the member
//                  with the greatest position has them all.
//   all members    All N members have answered, but too few are formed (all
//                  lost power), or the group is new and its members are not
//                  recorded yet. The greatest position of all is the best there
//                  is, whoever has it. (A formed member that is behind it would
//                  first have to copy what it lacks, and would then hold the
//                  same. The model in tests/model has this rule.)
//
// The first rule fences formed members only. Fencing an unformed one would gain
// nothing, and would stop a working master from syncing it.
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

// Why a member should not be master, from weak to strong. It is promoted all the
// same if only it has the greatest position, and then hands over (successor.h).
enum class Reluctance { kNone, kUnhealthy, kPriorityZero };
inline Reluctance ReluctanceOf(const replication::MemberView& view) {
  if (view.priority == 0) return Reluctance::kPriorityZero;
  return view.application_healthy ? Reluctance::kNone : Reluctance::kUnhealthy;
}

// All functions in this file ignore views of nodes that are not members, or are
// old copies.

struct FencePlan {
  std::optional<PromotionRule> rule;  // nullopt: nobody could be promoted
  std::vector<std::string> targets;   // names
  std::string why;
};
FencePlan PlanFence(const replication::Configuration& configuration,
                    const std::vector<replication::MemberView>& views);

// True if the views of those that promised satisfy `rule`.
bool EnoughPromised(PromotionRule rule, const replication::Configuration& configuration,
                    const std::vector<replication::MemberView>& promised);

struct Selection {
  std::optional<replication::MemberView> chosen;
  std::string why;
};
// REQUIRES: EnoughPromised.
Selection SelectReplica(PromotionRule rule, const replication::Configuration& configuration,
                        const std::vector<replication::MemberView>& promised);

// The configuration that a promotion records. If none is recorded yet, it is
// `configuration` with the identities that the members answered with; else it
// is `configuration` unchanged.
replication::Configuration ConfigurationToRecord(
    const replication::Configuration& configuration,
    const std::vector<replication::MemberView>& promised);

// "b accepts the new epoch at position 2/120, priority 100"
std::string DescribeCandidate(const replication::MemberView& view);

// Every node that is monitored, with what keeps it from being promoted.
std::vector<Candidate> CandidatesIn(const Topology& topology);

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_FAILOVER_REPLICA_SELECTION_H_
