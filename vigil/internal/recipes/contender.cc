#include "vigil/internal/recipes/contender.h"

#include <algorithm>

namespace vigil::recipes {

CallStep Contender::Start(MonoTime now) {
  since_ = now;
  deadline_ = now + wait_;
  return Ask(now);
}

CallStep Contender::Ask(MonoTime now) {
  request_ = {random_(), now, lease_clock_(), now < deadline_};
  return {CallStep::kExecute,
          commands_.Make({.rule = "lock.acquire"}, caller_, commands_.options.ttl, request_.grant,
                         request_.waits, now >= free_at_ ? beat_ : 0, commands_.options.holder)};
}

CallStep Contender::OnOutcome(absl::StatusOr<Outcome> outcome, MonoTime now) {
  if (granted_) return HandOut(outcome, now);
  if (!outcome.ok()) return TryAgain(outcome.status(), now);
  internal::TupleReader answer(outcome->tuple.view());
  const bool is_granted = answer.Bool();
  const Heartbeat holder{answer.Unsigned(), answer.Read<absl::Duration>(),
                         answer.Read<absl::Duration>()};
  if (!is_granted) return OnHeartbeat(holder, now);
  const uint64_t token = outcome->receipt.index + answer.Unsigned();  // A missing base reads as 0.
  const absl::Duration ttl = commands_.options.ttl;
  granted_.emplace(LockGrant{caller_, request_.grant, token, Lease(ttl, request_.lease_start)},
                   CatchUpWait(outcome->receipt, request_.asked, commands_.timeout(), ttl));
  return HandOut(outcome, now);
}

CallStep Contender::HandOut(const absl::StatusOr<Outcome>& outcome, MonoTime now) {
  const auto& [grant, catch_up] = *granted_;
  const absl::StatusOr<CallStep> next = catch_up.After(outcome, now);
  if (!next.ok()) return GiveBack(next.status(), now);
  if (next->kind != CallStep::kEnd) return *next;
  if (!grant.lease.ValidAt(lease_clock_())) {
    return GiveBack(absl::DeadlineExceededError(
                        "the lock was lost before the master's answer came; raise its ttl"),
                    now);
  }
  result = grant;
  return {};
}

CallStep Contender::GiveBack(const absl::Status& why, MonoTime now) {
  granted_.reset();
  const SharedCommand release = Abort(why).undo;
  CallStep next = TryAgain(why, now);
  next.undo = release;
  // `release` frees the lock in the background. It frees whatever the old caller ID holds, and may
  // arrive late. Retry under a new ID, so that `release` cannot free the lock that the retry acquires.
  caller_ = random_() | 1;
  return next;
}

CallStep Contender::OnHeartbeat(const Heartbeat& holder, MonoTime now) {
  const auto [beat, ttl, age] = holder;
  if (beat != beat_) {
    free_at_ = beat == 0 ? MonoTime::InfiniteFuture() : now + ttl;
    // A caller may take the lock from a dead holder only after it has itself seen the holder's
    // heartbeat stay unchanged for a whole ttl, that is, at free_at_. A call with a shorter wait
    // could therefore never get such a lock. So if the first heartbeat that this call sees is
    // already older than the ttl, extend the deadline to free_at_.
    deadline_ = since_ + wait_;
    if (beat_ == 0 && beat != 0 && age >= ttl) deadline_ = std::max(deadline_, free_at_);
    beat_ = beat;
  }
  if (now >= deadline_ && !request_.waits) {
    result = absl::AbortedError("somebody else holds the lock, or has waited for longer");
    return {};
  }
  const absl::Duration own = commands_.options.ttl;
  const MonoTime again = now + Lease::Period(beat == 0 ? own : std::min(own, ttl));
  return {CallStep::kAwait,
          commands_.Make({.kind = Command::Kind::kRead, .rule = "lock.turn"}, caller_),
          std::min({again, free_at_, deadline_}), since_};
}

CallStep Contender::TryAgain(const absl::Status& error, MonoTime now) {
  if (!IsTransient(error) || now >= deadline_) return Abort(error);
  return {.kind = CallStep::kPause, .until = std::min(now + kBackOff, deadline_)};
}

CallStep Contender::Abort(absl::Status why) {
  result = std::move(why);
  return {.undo = commands_.Release(caller_, 0, kUndoTimeout)};
}

}  // namespace vigil::recipes
