#include "sentinel/witness/takeover.h"

#include <algorithm>
#include <utility>

#include "sentinel/protocol/event_names.h"

namespace vigil::sentinel {

void Takeover::OnAsked(const TakeoverAsked& asked) {
  asked_until_ = asked.deadline;
  asked_in_ = own().configuration.recovery;
}

Epoch Takeover::NewestRecovery() const {
  Epoch newest = std::max(witness_votes_.recovery(), topology_.configuration().recovery);
  for (const Instance& node : topology_.instances()) {
    if (node.view && node.view->lineage == own().lineage)
      newest = std::max(newest, node.view->configuration.recovery);
  }
  return newest;
}

// True if this node is Options::initial_master and may promote itself: neither it nor a witness has
// seen a master, and no node that answers may have more data.
bool Takeover::IsInitialMaster() const {
  const auto may_have_more = [&](const Instance& node) {
    // A node that refuses this node, perhaps because of a wrong secret, is alive and may have more
    // data.
    if (!node.refusal.empty() || (node.reachable() && node.doubts)) return true;
    return node.reachable() && node.view->position > own().position && topology_.IsOurs(*node.view);
  };
  return options_.initial_master == options_.address && !topology_.has_seen_master() &&
         own().configuration.Find(options_.id) != nullptr &&
         std::ranges::none_of(topology_.instances(), may_have_more) &&
         !witness_votes_.Any([](const WitnessVote& each) { return each.master.has_value(); });
}

Consent Takeover::Approval(bool lost) const {
  const Instance* const master = topology_.StandingMaster();
  const bool outranked = NewestRecovery() > own().configuration.recovery;
  const bool commits = !lost && master != nullptr && master->view->commit > 0;
  if (commits && !outranked) return Consent::kNone;
  // Do not take over if a quorum refuses this node. Those members are alive, and probably have a
  // new secret that this node and its witnesses lack.
  const auto refuses = [&](const replication::Member& member) {
    const Instance* const node = topology_.Find(member.name);
    return node != nullptr && !node->refusal.empty();
  };
  if (own().configuration.IsCommitQuorum(refuses)) return Consent::kNone;
  if (witness_votes_.Support(options_.id)) return Consent::kTakeover;
  return lost && !outranked && IsInitialMaster() ? Consent::kProvisional : Consent::kNone;
}

bool Takeover::IsAsked(MonoTime now) const {
  return now < asked_until_ && own().configuration.recovery == asked_in_;
}

void Takeover::Update(bool lost, MonoTime now, bool waits) {
  plan_.reset();
  if (!options_.asks_for_takeovers() || own().configuration.Is(replication::Mode::kStrict) ||
      own().configuration.Is(replication::Mode::kChanging))
    return;
  const bool able =
      own().healthy && own().exact && !own().old_copy && own().configuration.version > 0;
  const Consent approval = able && !waits ? Approval(lost) : Consent::kNone;
  if (std::exchange(approval_, approval) != approval) approved_since_ = now;
  // Wait at least as long as a witness's vote is valid. A vote from a witness that has since lost
  // contact with this node then expires before it can cause a takeover.
  absl::Duration grace = std::max(options_.takeover_after, witness_votes_.validity());
  // The other members may have continued without this node, so give them down_after to answer.
  if (approval == Consent::kProvisional) grace = std::max(grace, options_.down_after);
  const bool asked = able && IsAsked(now);
  if (!asked && (approval == Consent::kNone || now - approved_since_ <= grace)) return;

  const Consent consent = asked ? Consent::kTakeover : approval;
  UncleanPlan plan{
      .consent = consent,
      .recorded = own().configuration,
      .participants = {.members = {{options_.name, options_.address, options_.id}}},
      .position = own().position,
      .promise = std::max({own().promise, topology_.HighestPromise(), NewestRecovery()}),
      .leap = consent == Consent::kProvisional};
  // Plan a promotion in a new epoch, unless this node is already the current master. A master also
  // needs a new epoch if some node was fenced for a higher epoch, and so refuses to follow it.
  if (topology_.StandingMaster() != &topology_.own()) {
    plan_ = std::move(plan);
    // The promotion itself makes this node the only member. Once this node is master, the `else`
    // branch would request the same change a second time (kTakeOver), so postpone that request.
    request_again_at_ = now + options_.ping_timeout();
  } else if (now >= request_again_at_) {
    request_again_at_ = now + options_.ping_timeout();
    outbox_.Announce(event_names::kTakeover,
                     topology_.Describe(topology_.own()) +
                         " goes on as the only member, until others follow it");
    outbox_.Add(
        DrainMember{{.kind = replication::DrainRequest::Kind::kTakeOver,
                     .epoch = own().epoch,
                     .recovery = {plan.EpochFloor(options_.WallTimeAt(now)) + 1, options_.id}}});
  }
}

}  // namespace vigil::sentinel
