// DeadlineTimer: ends asynchronous waits at their deadlines, with one pending task for all of them.
//
// The replicator ends overdue waits, too, but only at its periodic ticks, and not at all while the
// disk hangs.
//
// Thread-safety: thread-safe. Lifetime: `executor` and `clock` must outlive it.
#ifndef VIGIL_INTERNAL_TASKS_DEADLINE_TIMER_H_
#define VIGIL_INTERNAL_TASKS_DEADLINE_TIMER_H_

#include <algorithm>
#include <functional>
#include <memory>
#include <utility>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/executor.h"
#include "engine/concurrency/mutex.h"
#include "vigil/internal/tasks/callback_gate.h"

namespace vigil {

class DeadlineTimer {
 public:
  // The time after a deadline in which a replicator that does not hang answers a wait by itself.
  static constexpr absl::Duration kGrace = absl::Milliseconds(500);
  // Ends the waits whose deadline is at or before `now`. Returns the earliest deadline of the other
  // waits, or MonoTime::InfiniteFuture().
  using EndLate = std::function<MonoTime(MonoTime now)>;

  DeadlineTimer(Executor& executor, const Clock& clock, EndLate end_late)
      : executor_(executor), clock_(clock), end_late_(std::move(end_late)) {}
  ~DeadlineTimer() { gate_->Close(); }

  // Call this after a wait has begun and is visible to `end_late`.
  void Began(MonoTime deadline) {
    if (deadline == MonoTime::InfiniteFuture()) return;
    // A pending task keeps the executor's thread alive, so it is never posted far ahead.
    const MonoTime now = clock_.Mono(), at = std::min(deadline, now + kGrace);
    {
      const MutexLock lock(mu_);
      if (check_at_ <= at) return;
      check_at_ = at;
    }
    executor_.PostAfter(at - now,
                        CallbackGate::Guard(gate_, std::function([this, at] { Check(at); })));
  }

 private:
  void Check(MonoTime at) {
    {
      const MutexLock lock(mu_);
      if (check_at_ != at) return;  // An earlier check has replaced this one.
      check_at_ = MonoTime::InfiniteFuture();
    }
    Began(end_late_(clock_.Mono()));
  }

  Executor& executor_;
  const Clock& clock_;
  const EndLate end_late_;
  const std::shared_ptr<CallbackGate> gate_ = std::make_shared<CallbackGate>();
  Mutex mu_;
  MonoTime check_at_ ABSL_GUARDED_BY(mu_) = MonoTime::InfiniteFuture();
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_TASKS_DEADLINE_TIMER_H_
