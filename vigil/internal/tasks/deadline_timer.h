// DeadlineTimer: ends waits whose answer is overdue.
//
// Normally the replicator ends overdue waits at its periodic ticks. But the replicator does not
// tick while the disk hangs, and an asynchronous wait would then outlast its timeout.
//
// Thread-safety: thread-safe. Lifetime: `executor` and `clock` must outlive it.
#ifndef VIGIL_INTERNAL_TASKS_DEADLINE_TIMER_H_
#define VIGIL_INTERNAL_TASKS_DEADLINE_TIMER_H_

#include <atomic>
#include <functional>
#include <memory>
#include <utility>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/executor.h"
#include "vigil/internal/tasks/callback_gate.h"

namespace vigil {

class DeadlineTimer {
 public:
  // After a wait's deadline, the replicator has this long to end the wait before the timer does.
  static constexpr absl::Duration kGrace = absl::Milliseconds(500);
  // Ends the waits whose deadline is at or before `due`. Returns true if any waits remain.
  using EndLate = std::function<bool(MonoTime due)>;

  DeadlineTimer(Executor& executor, const Clock& clock, EndLate end_late)
      : executor_(executor),
        clock_(clock),
        end_late_(std::move(end_late)),
        check_(CallbackGate::Guard(gate_, std::function([this] { Check(); }))) {}
  ~DeadlineTimer() { gate_->Close(); }

  // Call this after a wait has begun and is visible to `end_late`.
  void Began() {
    if (!posted_.exchange(true)) executor_.PostAfter(kGrace, check_);
  }

 private:
  void Check() {
    posted_ = false;
    if (end_late_(clock_.Mono() + -kGrace)) Began();
  }

  Executor& executor_;
  const Clock& clock_;
  const EndLate end_late_;
  const std::shared_ptr<CallbackGate> gate_ = std::make_shared<CallbackGate>();
  const std::function<void()> check_;
  std::atomic<bool> posted_{false};  // True while a Check() is queued on the executor.
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_TASKS_DEADLINE_TIMER_H_
