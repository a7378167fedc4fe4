#include "vigil/internal/recipes/contender.h"

#include <algorithm>

namespace vigil::recipes {

CallStep Contender::Start(MonoTime now) {
  since_ = now;
  deadline_ = now + wait_;
  return Ask(now);
}

CallStep Contender::Ask(MonoTime now) {
  grant_ = random_();
  sent_ = lease_clock_();
  waits_ = now < deadline_;
  return {CallStep::kExecute,
          commands_.Make({.rule = "lock.acquire"}, caller_, commands_.options.ttl, grant_, waits_,
                         now >= free_at_ ? beat_ : 0, commands_.options.holder)};
}

CallStep Contender::OnOutcome(absl::StatusOr<Outcome> outcome, MonoTime now) {
  if (!outcome.ok()) return TryAgain(outcome.status(), now);
  internal::TupleReader answer(outcome->tuple.view());
  if (!answer.Bool()) return OnHeartbeat(answer, now);
  const Lease lease(commands_.options.ttl, sent_);
  if (lease.ValidAt(lease_clock_())) {
    result = LockGrant{caller_, grant_, outcome->receipt.index, lease};
    return {};
  }
  const absl::Status late = absl::DeadlineExceededError(
      "the lock was lost before the master's answer came; raise its ttl");
  const SharedCommand release = Abort(late).undo;
  CallStep next = TryAgain(late, now);
  next.undo = release;
  // The lease expired before the master's answer arrived, so `release` frees the lock in the
  // background. `release` frees whatever the old caller ID holds, and may arrive late. Retry under
  // a new ID, so that `release` cannot free the lock that the retry acquires.
  caller_ = random_() | 1;
  return next;
}

CallStep Contender::OnHeartbeat(internal::TupleReader& answer, MonoTime now) {
  const uint64_t beat = answer.Unsigned();
  const auto ttl = answer.Read<absl::Duration>(), age = answer.Read<absl::Duration>();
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
  if (now >= deadline_ && !waits_) {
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
