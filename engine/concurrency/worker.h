// A Worker is a thread that exists only while it has work. Wake() starts the thread. The thread
// runs its step function whenever it is woken or the step is due, and exits after it has been idle
// for kLinger.
//
//   no thread ── Wake ──▶ step ◀── Wake, or its time ── waits
//       ▲                  └───────────────────────────▶ │
//       └────────────────── idle for kLinger ────────────┘
//
// Each kind of work has its own Worker instead of sharing a pool of fixed size, so a step that
// hangs on the disk does not delay other kinds of work.
//
// Time: the machine's monotonic clock.
// Thread-safety: thread-safe. Steps never overlap, and run without a lock of this class. Each step
// sees the writes of the previous step.
// Errors: the system may refuse a new thread at any time. An operation that can still report an
// error calls Hold() first. For other work, the owner calls Retry() later.
// Invariant: a step begins after each Wake() that returns true, unless Stop() comes first.
#ifndef VIGIL_ENGINE_CONCURRENCY_WORKER_H_
#define VIGIL_ENGINE_CONCURRENCY_WORKER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/signal.h"
#include "engine/concurrency/thread.h"

namespace vigil {

class Worker {
 public:
  // A step does the pending work, if there is any. It returns the time at which it must run again
  // even without a Wake(), or kIdle.
  using Step = std::function<MonoTime()>;
  static constexpr MonoTime kIdle = MonoTime::InfiniteFuture();
  // How long an idle thread stays. This is several thousand times the cost of starting a thread.
  static constexpr absl::Duration kLinger = absl::Milliseconds(250);
  // A thread stays for this long instead of kLinger if it was started within this time after the
  // previous thread exited. That happens, for example, with one sync per second. Frequent restarts
  // waste memory: each new thread may get a different malloc arena, so in time every arena grows to
  // the size that the most demanding work needs.
  static constexpr absl::Duration kLingerIfRecurring = absl::Seconds(2);

  Worker(const char* name, Step step) : name_(name), step_(std::move(step)) {}
  ~Worker() { Stop(); }

  // Schedules the step to run soon. While the thread is busy, this costs one atomic increment.
  // Returns false if no thread could be started.
  bool Wake() {
    wakeup_.Notify();
    return running_ || Start();
  }
  // Returns a counter that each Wake() increments.
  uint64_t wakeups() const { return wakeup_.Seen(); }
  // Tries again to start the thread if the last attempt failed. Returns false if it fails again.
  bool Retry() { return !refused_ || Start(); }

  // Starts the thread and keeps it alive until Release(), so that Wake() cannot fail meanwhile.
  // Returns kResourceExhausted if no thread can be started. Do not call Release() in that case.
  absl::Status Hold();
  void Release() { --holds_; }

  // Prevents further steps, and waits for a running step to finish. Idempotent.
  void Stop();
  // Returns true if it is called from this worker's step.
  bool IsCurrent() const;

 private:
  bool Start();
  void Run(absl::Duration linger);
  bool Retire(uint64_t seen);

  const char* const name_;
  const Step step_;
  Signal wakeup_;
  std::atomic<size_t> holds_{0};
  Mutex mu_;
  // Written under mu_, read without it.
  std::atomic<bool> running_{false};
  std::atomic<bool> refused_{false};  // True if the last attempt to start the thread failed.
  std::atomic<bool> stopped_{false};
  Thread thread_ ABSL_GUARDED_BY(mu_);
  std::optional<MonoTime> retired_at_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_WORKER_H_
