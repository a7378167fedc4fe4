// DeadlineTimer: ends waits whose answer is overdue.
//
// Usually the replicator ends late waits, at its ticks. But it has no ticks
// while its disk hangs, and a wait without a thread of its own would then
// outlast its time-out.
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
  // How long after its deadline a wait is left to the replicator.
  static constexpr absl::Duration kGrace = absl::Milliseconds(500);
  // Ends the waits that were due by `due`. Returns whether others still wait.
  using EndLate = std::function<bool(MonoTime due)>;

  DeadlineTimer(Executor& executor, const Clock& clock, EndLate end_late)
      : executor_(executor),
        clock_(clock),
        end_late_(std::move(end_late)),
        check_(CallbackGate::Guard(gate_, std::function([this] { Check(); }))) {}
  ~DeadlineTimer() { gate_->Close(); }

  // To be called when a wait has begun and `end_late` can find it.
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
  std::atomic<bool> posted_{false};  // a check is in the queue of the executor
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_TASKS_DEADLINE_TIMER_H_
