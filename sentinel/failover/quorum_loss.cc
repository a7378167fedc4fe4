#include "sentinel/failover/quorum_loss.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "sentinel/failover/replica_selection.h"

namespace vigil::sentinel {

using replication::Configuration;
using replication::Member;
using replication::MemberView;

bool QuorumLoss::IsLost() const {
  const Configuration& members = topology_.configuration();
  if (members.version == 0) return false;
  const auto is_intact = [&](const Member& member) {
    const Instance* const instance = topology_.Find(member.name);
    return instance != nullptr && instance->reachable() && instance->view->id == member.id &&
           instance->view->healthy && topology_.Counts(*instance);
  };
  if (!members.IsCommitQuorum(is_intact)) return true;
  if (topology_.StandingMaster() != nullptr) return false;
  return std::ranges::count_if(members.voters(), is_intact) < topology_.quorum() ||
         !PlanFence(members, topology_.ReachableViews()).rule.has_value();
}

// True if the witnesses support this member, all other members are down or unhealthy, and no master
// takes writes.
bool QuorumLoss::WitnessesConsent() const {
  const Instance* const master = topology_.StandingMaster();
  if (master != nullptr && (master->view->commit > 0 || master->view->witnessed)) return false;
  return witness_votes_.Support(options_.id) &&
         std::ranges::all_of(topology_.instances(), [&](const Instance& member) {
           return member.own || !topology_.IsNamed(member) || member.sdown ||
                  (member.view && !member.view->healthy);
         });
}

void QuorumLoss::Update(MonoTime now) {
  ChoosePlan(now);
  copying_.clear();
  if (const Instance* master = plan_ ? topology_.StandingMaster() : nullptr)
    copying_ = plan_->StillCopying(*master->view, topology_.ReachableViews());
}

void QuorumLoss::ChoosePlan(MonoTime now) {
  plan_.reset();
  deadline_ = MonoTime::InfiniteFuture();
  const std::optional<MonoTime> since = std::exchange(grace_since_, {});
  const Configuration& members = topology_.configuration();
  // Forget the operator's request for a forced recovery once the survivors are the only members. If
  // the request stayed in force, the failure of members that are added later would trigger a second
  // recovery, which would expel them.
  if (!members.joint() && members.members == survivors_) survivors_.clear();
  lost_ = IsLost();
  if (!lost_) return;
  const std::vector<MemberView> views = topology_.ReachableViews();
  plan_ = PlanUnclean(members, views, Consent::kNone);
  if (plan_) return;
  if (!survivors_.empty() && now < asked_until_) {
    plan_ = PlanUnclean(members, views, Consent::kOperator);
    if (plan_ && plan_->participants.members == survivors_) return;
    plan_.reset();
  }
  if (WitnessesConsent()) plan_ = PlanUnclean(members, views, Consent::kWitnesses);
  if (plan_) return;
  if (!topology_.prefers_availability()) return;
  // If the witnesses support some node, let that node continue alone (a takeover), and plan no
  // election without a quorum. The members that would vote in it may have lost their data, while
  // the witnesses have chosen the node with the newest data.
  if (topology_.allows_takeovers() &&
      witness_votes_.Agree([](const WitnessVote& each) { return bool{each.supported}; }))
    return;
  plan_ = PlanUnclean(members, views, Consent::kOption);
  if (!plan_) return;
  grace_since_ = since.value_or(now);
  const MonoTime due = *grace_since_ + topology_.unclean_election_after();
  if (now >= due) return;
  plan_.reset();
  deadline_ = due;
}

void QuorumLoss::OnRecoveryAsked(const RecoveryAsked& asked, MonoTime now) {
  survivors_ = asked.survivors;
  asked_until_ = now + asked.timeout;
}

// Describes what the group waits for when all members answer, but too many have lost their data.
std::string QuorumLoss::WaitsForWiped() const {
  std::vector<std::string> on_disk;
  std::vector<std::string> in_memory;
  for (const MemberView& view : topology_.ReachableViews()) {
    const Member* const member = topology_.configuration().Find(view.name);
    if (member != nullptr && member->id != view.id)
      (view.memory_only ? in_memory : on_disk).push_back(view.name);
  }
  if (!on_disk.empty()) return absl::StrCat("the lost data_dir of ", absl::StrJoin(on_disk, ", "));
  if (in_memory.empty()) return {};
  return absl::StrCat("Recover, because ", absl::StrJoin(in_memory, ", "),
                      " restarted without their data and without this list of members, and the "
                      "rest cannot know whether the members were changed");
}

std::string QuorumLoss::WaitsFor() const {
  if (!copying_.empty()) {
    return absl::StrCat("waiting for ", absl::StrJoin(copying_, ", "),
                        " to copy the master's data: ");
  }
  if (!lost_ || plan_) return {};
  std::string whom =
      absl::StrJoin(AbsentMembers(topology_.configuration(), topology_.ReachableViews()), ", ");
  if (whom.empty()) whom = WaitsForWiped();
  if (whom.empty()) return {};
  if (grace_since_) {
    absl::StrAppend(&whom, " (for ", absl::FormatDuration(topology_.unclean_election_after()),
                    ", then an unclean election follows)");
  }
  return absl::StrCat("waiting for ", whom, ": ");
}

absl::StatusOr<RecoveryPlan> QuorumLoss::PlanRecovery() const {
  for (const Instance& instance : topology_.instances()) {
    if (instance.view.has_value() || instance.sdown || topology_.IsReader(instance)) continue;
    return absl::UnavailableError(
        absl::StrCat("it is not known yet whether ", instance.name, " is up"));
  }
  const Configuration& members = topology_.configuration();
  if (members.version == 0) {
    return absl::FailedPreconditionError(
        "no node in reach has data to recover: open those that are left with only themselves in "
        "members");
  }
  if (!lost_ || (plan_ && plan_->consent == Consent::kNone)) {
    return absl::FailedPreconditionError(
        "the group has a master, or enough members to elect one; use RemoveMember for a member "
        "that is gone");
  }
  const std::vector<MemberView> views = topology_.ReachableViews();
  const auto plan = PlanUnclean(members, views, Consent::kOperator);
  if (!plan || plan->participants.Find(options_.id) == nullptr) {
    return absl::FailedPreconditionError(
        "this node is no member, or its disk has failed, or the members in reach have no data of "
        "one group: ask a surviving member, or restore a backup");
  }
  const Selection selection = SelectReplica(PromotionRule::kAllMembers, plan->participants, views);
  if (!selection.chosen) return absl::UnavailableError(selection.why);
  return RecoveryPlan{.survivors = plan->participants.members,
                      .lost = AbsentMembers(members, views),
                      .master = selection.chosen->name,
                      .position = plan->position,
                      .possible_loss = DescribeLoss(members, views, plan->position),
                      .previous = members.recovery};
}

Epoch QuorumLoss::Recovered() const {
  const Configuration& members = topology_.configuration();
  if (!members.recovery) return {};
  const Instance* const master = topology_.StandingMaster();
  const auto has_it = [&](const Member& member) {
    const Instance* const instance = topology_.Find(member.name);
    return instance != nullptr && instance->view.has_value() &&
           instance->view->configuration.recovery == members.recovery;
  };
  const bool done = master != nullptr && master->view->commit > 0 && members.IsAll(has_it);
  return done ? members.recovery : Epoch{};
}

}  // namespace vigil::sentinel
