// Worker: a thread that exists only while it has work. It begins with Wake(),
// runs its step whenever it is woken or the step's time has come, and ends when
// it has had nothing to do for kLinger.
//
//   no thread ── Wake ──▶ step ◀── Wake, or its time ── waits
//       ▲                  └───────────────────────────▶ │
//       └────────────────── idle for kLinger ────────────┘
//
// Each kind of work has a Worker of its own instead of a place in a pool of
// fixed size, so a step that hangs in the disk holds up no other kind.
//
// Time: the machine's monotonic clock.
// Thread-safety: thread-safe. Steps run one after the other, under no lock of
// this class, and each sees what the one before did.
// Errors: the system may refuse a thread at any time. An operation that can
// still be refused calls Hold() first; for other work the owner calls Retry().
// Invariant: a step begins after each Wake() that returns true, unless Stop()
// comes first.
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
  // Does what there is to do, which may be nothing. Returns when it must run
  // again even if it is not woken, or kIdle.
  using Step = std::function<MonoTime()>;
  static constexpr MonoTime kIdle = MonoTime::InfiniteFuture();
  // Some thousand times as long as it takes to start a thread.
  static constexpr absl::Duration kLinger = absl::Milliseconds(250);
  // Instead, for work that has returned within this time, such as a sync each second. Threads that
  // come and go swap their arenas of malloc, until each arena is as large as the largest work needs.
  static constexpr absl::Duration kLingerIfRecurring = absl::Seconds(2);

  Worker(const char* name, Step step) : name_(name), step_(std::move(step)) {}
  ~Worker() { Stop(); }

  // Has the step run soon. While the thread is at work, this costs one atomic
  // increment. False: no thread could be started.
  bool Wake() {
    wakeup_.Notify();
    return running_ || Start();
  }
  // Grows with each Wake().
  uint64_t wakeups() const { return wakeup_.Seen(); }
  // Repeats a Wake() that has failed, if there was one. False: it failed again.
  bool Retry() { return !refused_ || Start(); }

  // Starts the thread, and keeps it until Release(): Wake() cannot fail
  // meanwhile. kResourceExhausted: there is no thread, and nothing to release.
  absl::Status Hold();
  void Release() { --holds_; }

  // Waits for the running step. No other one begins. Idempotent.
  void Stop();
  // Whether the caller is in the step.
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
  std::atomic<bool> refused_{false};  // the last start has failed
  std::atomic<bool> stopped_{false};
  Thread thread_ ABSL_GUARDED_BY(mu_);
  std::optional<MonoTime> retired_at_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_WORKER_H_
