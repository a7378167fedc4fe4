#include "sentinel/failover/unclean_plan.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "sentinel/detection/topology.h"
#include "sentinel/failover/replica_selection.h"

namespace vigil::sentinel {

using replication::Configuration;
using replication::Member;
using replication::MemberView;

namespace {

// How far the epoch number jumps if the wall clock cannot be used (see EpochFloor). It exceeds the
// number of elections that a group can hold while a member is away.
constexpr uint64_t kEpochLeap = 1'000'000;

// Matches each recorded member with the node that answers for it. The member is *wiped* if that
// node has a new identity.
class Attendance {
 public:
  Attendance(const Configuration& recorded, const std::vector<MemberView>& views)
      : recorded_(recorded), views_(views) {}

  // Returns the view of the node that answers for `member`, or nullptr if none can take part.
  const MemberView* Of(const Member& member) const {
    const auto view = std::ranges::find(views_, member.name, &MemberView::name);
    if (view == views_.end() || !view->healthy || view->old_copy || Expels(recorded_, *view)) {
      return nullptr;
    }
    const bool fits =
        view->id == member.id || (view->address == member.address && !IsForeign(*view));
    return fits ? &*view : nullptr;
  }

  // Returns a predicate that is true if a member answers with a view that meets `condition`.
  auto Where(bool (*condition)(const MemberView& view, bool wiped)) const {
    return [this, condition](const Member& member) {
      const MemberView* view = Of(member);
      return view != nullptr && condition(*view, view->id != member.id);
    };
  }

  bool IsAll() const { return recorded_.IsAll(Where(Answers)); }
  bool IsMajority() const { return recorded_.IsCommitQuorum(Where(Answers)); }
  bool MajorityLostDirectories() const {
    return recorded_.IsCommitQuorum(
        Where([](const MemberView& view, bool wiped) { return wiped && !view.memory_only; }));
  }
  // True if the members that answer cannot all have missed a membership change: every committed
  // change is in the log of at least one of them.
  bool KnowsTheMembers() const {
    return recorded_.IsFenceQuorum(Where(
        [](const MemberView& view, bool wiped) { return !wiped && !view.lacks_configuration; }));
  }
  // True if all members answer, and each wiped member was opened with the recorded list of members.
  bool WipedOnesListTheMembers() const {
    return recorded_.IsAll([this](const Member& member) {
      const MemberView* view = Of(member);
      return view != nullptr && (view->id == member.id || Lists(*view));
    });
  }
  // True if exactly one of two members answers, and it has lost nothing that it acknowledged. A
  // commit needs both members, so that member has every committed write. False during a change of
  // members, which involves a third node whose epoch this member cannot know.
  bool IsIntactHalfOfAPair() const {
    return recorded_.size() == 2 && !recorded_.joint() && !IsAll() &&
           recorded_.IsFenceQuorum([this](const Member& member) {
             const MemberView* view = Of(member);
             return view != nullptr && view->id == member.id && view->formed &&
                    view->configuration == recorded_;
           });
  }
  bool NoMajorityHasDirectories() const {
    return recorded_.IsFenceQuorum(
        Where([](const MemberView& view, bool wiped) { return wiped || view.memory_only; }));
  }
  // True if every record that a quorum has synced is on a member that answers. While members are
  // absent, that is certain only if no change of members can have been missed.
  bool HasDurableWrites() const {
    return (IsAll() && !NoMajorityHasDirectories()) || KnowsTheMembers();
  }

 private:
  static bool Answers(const MemberView&, bool) { return true; }

  bool Lists(const MemberView& view) const {
    const Configuration listed{.members = view.listed};
    return SameMembers(recorded_, listed) &&
           (!recorded_.joint() || SameMembers({.members = recorded_.before}, listed));
  }

  // True for a member of another group of the same name, such as a group restored from a backup.
  bool IsForeign(const MemberView& view) const {
    return view.configuration.Names(view.id) &&
           std::ranges::none_of(view.configuration.everybody(),
                                [&](const Member& other) { return recorded_.Names(other.id); });
  }

  const Configuration& recorded_;
  const std::vector<MemberView>& views_;
};

bool IsEnough(const Attendance& attendance, Consent consent, bool has_data) {
  switch (consent) {
    case Consent::kNone:
      return attendance.IsAll() && !attendance.MajorityLostDirectories() &&
             (attendance.KnowsTheMembers() || attendance.WipedOnesListTheMembers());
    case Consent::kWitnesses:
      return attendance.IsIntactHalfOfAPair();
    case Consent::kOption:
      // Unless all members answer, at least one must have data. Otherwise the group would begin a
      // new data set, which the absent members could never rejoin.
      return attendance.IsAll() ||
             (has_data && attendance.IsMajority() &&
              (attendance.HasDurableWrites() || attendance.NoMajorityHasDirectories()));
    case Consent::kOperator:
    case Consent::kTakeover:
    case Consent::kProvisional:
      return has_data;
  }
  return false;
}

}  // namespace

std::optional<UncleanPlan> PlanUnclean(const Configuration& recorded,
                                       const std::vector<MemberView>& views, Consent consent) {
  assert(recorded.version > 0);
  const Attendance attendance(recorded, views);
  UncleanPlan plan{.consent = consent, .recorded = recorded};
  bool has_data = false;
  for (const Member& member : recorded.voters()) {
    const MemberView* view = attendance.Of(member);
    if (view == nullptr || plan.participants.Find(view->id) != nullptr) continue;
    plan.participants.members.push_back({member.name, member.address, view->id});
    plan.position = std::max(plan.position, view->position);
    plan.promise = std::max(plan.promise, view->promise);
    has_data = has_data || view->lineage;
  }
  if (!IsEnough(attendance, consent, has_data) ||
      !EnoughPromised(PromotionRule::kAllMembers, plan.participants, views)) {
    return std::nullopt;
  }
  plan.leap = consent == Consent::kOption && !attendance.KnowsTheMembers();
  return plan;
}

std::optional<Configuration> UncleanPlan::Next(const Epoch& epoch) const {
  if (consent == Consent::kTakeover)
    return TakenOver(recorded, participants.members.front(), epoch);
  Configuration next = recorded;
  if (consent == Consent::kOperator) {
    next.members = participants.members;
    next.before.clear();
    next.recovery = epoch;
    next.taken_over = false;
  }
  for (std::vector<Member>* list : {&next.members, &next.before}) {
    for (Member& member : *list) {
      const Member* now = participants.Find(member.name);
      if (now != nullptr && now->address == member.address) member.id = now->id;
    }
  }
  if (next == recorded) return std::nullopt;
  ++next.version;
  return next;
}

bool UncleanPlan::Allows(const MemberView& chosen, const std::vector<MemberView>& promised) const {
  if (is_solo()) return chosen.configuration == recorded;
  const bool members_changed = chosen.position > position && chosen.configuration != recorded;
  return !members_changed && PlanUnclean(recorded, promised, consent);
}

std::vector<std::string> UncleanPlan::StillCopying(const MemberView& master,
                                                   const std::vector<MemberView>& views) const {
  // Wait for nobody if a participant was fenced for an epoch above the master's. That participant
  // rejects this master, so it would never finish a sync.
  if (promise > master.epoch) return {};
  std::vector<std::string> copying;
  for (const MemberView& view : views) {
    const bool has_copied = view.formed && view.exact && view.linked && view.epoch == master.epoch;
    if (participants.Find(view.id) != nullptr && view.id != master.id && !has_copied) {
      copying.push_back(view.name);
    }
  }
  const auto is_ready = [&](const Member& member) {
    return participants.Find(member.id) != nullptr && std::ranges::count(copying, member.name) == 0;
  };
  if (Next(master.epoch).value_or(recorded).IsCommitQuorum(is_ready)) return {};
  return copying;
}

// If absent members may have used epochs that the participants do not know, the epoch number jumps
// to the wall time in milliseconds. If two parts of a group each promote a master in this way, the
// later promotion then has the higher epoch.
uint64_t UncleanPlan::EpochFloor(WallTime now) const {
  const uint64_t known = std::max(promise.number, recorded.recovery.number);
  if (!leap && !is_solo()) return known;
  if (std::cmp_greater(now.ms, known)) return static_cast<uint64_t>(now.ms);
  return known + kEpochLeap;  // This node's clock is behind, so jump by a fixed amount.
}

std::string UncleanPlan::ToString() const {
  const auto name = [](std::string* out, const Member& member) { out->append(member.name); };
  return absl::StrCat(consent == Consent::kNone        ? "all members answer: "
                      : consent == Consent::kWitnesses ? "the witnesses support "
                      : consent == Consent::kOption    ? "unclean election among "
                      : is_solo()                      ? "takeover by "
                                                       : "forced recovery from ",
                      absl::StrJoin(participants.members, " ", name));
}

std::vector<std::string> AbsentMembers(const Configuration& recorded,
                                       const std::vector<MemberView>& views) {
  const Attendance attendance(recorded, views);
  std::vector<std::string> names;
  for (const Member& member : recorded.voters()) {
    if (attendance.Of(member) == nullptr) names.push_back(member.name);
  }
  return names;
}

std::string DescribeLoss(const Configuration& recorded, const std::vector<MemberView>& views,
                         const Position& position) {
  if (recorded.version == 0 || EnoughPromised(PromotionRule::kFenceQuorum, recorded, views)) {
    return {};
  }
  const Attendance attendance(recorded, views);
  std::string text =
      absl::StrCat("acknowledged writes after position ", ToString(position), " may be missing",
                   attendance.HasDurableWrites() ? ", but none of kQuorumDurable" : "");
  for (const Member& member : recorded.voters()) {
    const MemberView* view = attendance.Of(member);
    const char* const why = view == nullptr ? " is absent"
                            : view->id == member.id
                                ? (view->formed ? nullptr : " may have lost what it had not synced")
                            : view->memory_only ? " has restarted without a directory"
                                                : " has lost its directory";
    if (why != nullptr) absl::StrAppend(&text, "; ", member.name, why);
  }
  return text;
}

}  // namespace vigil::sentinel
