#include "sentinel/failover/election.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "absl/strings/str_cat.h"
#include "sentinel/failover/replica_selection.h"
#include "sentinel/protocol/event_names.h"

namespace vigil::sentinel {

Election::Election(const Options& options, const PersistentState& state, Topology& topology,
                   Outbox& outbox, MonoTime now)
    : options_(options),
      topology_(topology),
      outbox_(outbox),
      began_(now),
      random_(options.seed),
      voter_(options.id, state),
      back_off_(options.election_timeout(), options.failover_timeout) {}

void Election::Vote(const QuestionAsked& asked, const Situation& situation, MonoTime now) {
  const auto& request = std::get<VoteRequest>(asked.question.body);
  const auto& configuration = Voters(situation);
  const Voter::VoteDecision decision = voter_.Evaluate(
      request, asked.question.id,
      {.voter_is_member = IsMember(configuration, options_.name, options_.id),
       .candidate_is_member = IsMember(configuration, asked.question.from, asked.question.id),
       .master_down = situation.master_down,
       .pre_candidate = phase_ == Phase::kPreVote,
       .leads = situation.leads || phase_ == Phase::kVote,
       .disk_hangs = topology_.own_disk_hangs()});
  if (decision.must_save) {
    outbox_.Save(Encode(voter_.state()));
    outbox_.Announce(event_names::kNewEpoch, absl::StrCat(request.number));
    outbox_.Announce(event_names::kVoteForLeader,
                     absl::StrCat(asked.question.from, " ", request.number));
  }
  outbox_.Add(SendReply{asked.token, Answer(decision.reply)});
  if (!decision.reply.granted) return;
  if (request.pre) {
    if (phase_ == Phase::kPreVote || phase_ == Phase::kDelay) Idle();
    // After granting a pre-vote, delay this sentinel's own candidacy. A repeated request does not
    // extend the delay, or a candidate that cannot win would keep the others from trying.
    if (now < yielded_until_) return;
    yielded_until_ = now + std::min(absl::Seconds(1), options_.down_after / 2);
    Hold(yielded_until_);
  } else {
    Hold(now + options_.down_after);
  }
}

const replication::Configuration& Election::Voters(const Situation& situation) const {
  return situation.unclean != nullptr ? situation.unclean->participants : topology_.configuration();
}

Ballot Election::NewBallot() const {
  if (!unclean_) return Ballot(topology_.configuration(), topology_.quorum());
  // In a forced recovery, the operator's request replaces the votes of the other members.
  if (unclean_->consent == Consent::kOperator)
    return Ballot({.members = {{options_.name, "", options_.id}}}, 1);
  return Ballot(unclean_->participants, unclean_->participants.size());
}

void Election::Hold(MonoTime until) { not_before_ = std::max(not_before_, until); }

void Election::Idle() {
  phase_ = Phase::kIdle;
  for_handover_ = false;
}

void Election::StandNow(MonoTime now) {
  assert(!active());
  for_handover_ = true;
  unclean_.reset();
  BeginVote(now);
}

bool Election::MayTry(const Situation& situation, MonoTime now) {
  if (!situation.odown) announced_refused_ = announced_infeasible_ = false;
  if (!situation.odown || !situation.trusted || situation.leads || voter_.retired() ||
      topology_.own_disk_hangs()) {
    return false;
  }
  if (!IsMember(Voters(situation), options_.name, options_.id)) return false;

  MonoTime from = not_before_;
  if (topology_.AwaitsClaim() && topology_.configuration().version == 0) {
    if (topology_.WasClaimed()) return false;
    from = std::max(from, began_ + options_.claim_wait());
  }
  const bool has_waited = situation.unclean != nullptr && situation.unclean->is_solo();
  if (topology_.in_doubt() && !has_waited) return false;
  if (topology_.PromiseIsUnused() && promise_.leader != options_.id && !has_waited) {
    from = std::max(from, promise_since_ + options_.down_after);
  }
  if (now < from) {
    deadline_ = from;
    return false;
  }
  if (situation.unclean != nullptr) return true;
  // Stand for election only if enough members are reachable to promote one. A failed attempt would
  // cost an epoch and a back-off, while a missing member may be back in a moment.
  const FencePlan plan = PlanFence(topology_.configuration(), topology_.ReachableViews());
  if (!plan.rule.has_value() && !std::exchange(announced_infeasible_, true)) {
    outbox_.Announce(event_names::kAbortNoGoodReplica, plan.why);
  }
  return plan.rule.has_value();
}

void Election::Advance(const Situation& situation, MonoTime now) {
  deadline_ = MonoTime::InfiniteFuture();
  if (const Epoch highest = topology_.HighestPromise(); highest != promise_) {
    promise_ = highest;
    promise_since_ = now;
  }
  if (topology_.StandingMaster() != nullptr && !for_handover_ && situation.unclean == nullptr) {
    // The group has a master, so end any attempt and any back-off.
    Idle();
    back_off_.Reset();
    not_before_ = {INT64_MIN};
  }
  if (phase_ == Phase::kVote || phase_ == Phase::kPreVote) return AdvanceBallot(now);
  if (!MayTry(situation, now)) return Idle();
  if (phase_ == Phase::kIdle) {
    phase_ = Phase::kDelay;
    until_ = now;
    if (topology_.size() > 1) {
      until_ = now + random_.Between(absl::ZeroDuration(), options_.candidacy_delay_max());
    }
  }
  deadline_ = until_;
  if (now < until_) return;
  unclean_.reset();
  if (situation.unclean != nullptr) {
    unclean_ = *situation.unclean;
    Saw(unclean_->EpochFloor(options_.WallTimeAt(now)));
  }
  BeginPreVote(now);
}

void Election::AdvanceBallot(MonoTime now) {
  deadline_ = until_;
  const bool lost = ballot_.lost() || now >= until_;
  if (phase_ == Phase::kPreVote) {
    if (ballot_.won()) {
      BeginVote(now);
    } else if (lost) {
      Idle();
      Hold(now + random_.Between(options_.ping_period(), 2 * options_.ping_period()));
      if (!std::exchange(announced_refused_, true)) {
        outbox_.Announce(event_names::kPreVoteRefused,
                         absl::StrCat("votes ", ballot_.ToString(), refusals_));
      }
    }
    return;
  }
  if (ballot_.won()) {
    Idle();
    win_ = Win{{number_, options_.id}, fresh_from_, ballot_.ToString(), unclean_};
    outbox_.Announce(event_names::kElectedLeader,
                     absl::StrCat(options_.name, " ", number_, " votes ", ballot_.ToString()));
  } else if (lost) {
    Idle();
    Hold(now + back_off_.Next(random_));
    outbox_.Announce(event_names::kAbortNotElected,
                     absl::StrCat("epoch ", number_, " votes ", ballot_.ToString(), refusals_));
  }
}

void Election::BeginPreVote(MonoTime now) {
  phase_ = Phase::kPreVote;
  fresh_from_ = topology_.newest_ping() + 1;
  topology_.PingNow(now);
  AskAll(true, voter_.epoch() + 1, now);
  AdvanceBallot(now);
}

void Election::BeginVote(MonoTime now) {
  phase_ = Phase::kVote;
  const uint64_t number = voter_.VoteForSelf();
  outbox_.Save(Encode(voter_.state()));
  outbox_.Announce(event_names::kNewEpoch, absl::StrCat(number));
  outbox_.Announce(event_names::kTryFailover, topology_.DescribeMaster());
  outbox_.Announce(event_names::kVoteForLeader, absl::StrCat(options_.name, " ", number));
  AskAll(false, number, now);
  AdvanceBallot(now);
}

void Election::AskAll(bool pre, uint64_t number, MonoTime now) {
  number_ = number;
  ++round_;
  refusals_.clear();
  // The time-out of a real vote grows with each lost election, so that voters with slow disks get
  // more time to save their votes.
  const absl::Duration timeout =
      pre ? options_.election_timeout() : std::max(options_.election_timeout(), back_off_.pause());
  until_ = now + timeout;
  ballot_ = NewBallot();
  ballot_.Grant(options_.name, options_.id);
  if (unclean_ && unclean_->is_solo()) return;
  for (const Instance& instance : topology_.instances()) {
    if (instance.own || !topology_.IsNamed(instance)) continue;
    outbox_.AskFor(instance, round_, VoteRequest{pre, number}, timeout);
  }
}

void Election::OnReply(const Answered& answered) {
  const auto& reply = std::get<VoteReply>(answered.answer);
  Saw(reply.epoch);
  if (!active() || answered.round != round_) return;
  if (reply.granted) {
    ballot_.Grant(answered.from, reply.voter);
  } else {
    ballot_.Refuse(answered.from);
    absl::StrAppend(&refusals_, "; ", answered.from, ": ", reply.refusal);
  }
}

void Election::OnFailure(const AskFailed& failed) {
  if (!active() || failed.round != round_) return;
  ballot_.Refuse(failed.to);
  absl::StrAppend(&refusals_, "; ", failed.to, ": ", failed.why);
}

std::optional<Election::Win> Election::TakeWin() { return std::exchange(win_, {}); }

void Election::FailoverAborted(MonoTime now) { Hold(now + back_off_.Next(random_)); }

void Election::Saw(uint64_t number) {
  if (voter_.Saw(number)) {
    outbox_.Announce(event_names::kNewEpoch, absl::StrCat(number));
  }
}

void Election::Retire(const std::string& why) {
  voter_.Retire(why);
  Idle();
  win_.reset();
}

void Election::RestartTimeouts(MonoTime now) {
  if (active()) until_ = std::max(until_, now + options_.election_timeout());
}

}  // namespace vigil::sentinel
