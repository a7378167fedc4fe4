#include "engine/concurrency/worker.h"

#include <algorithm>

#include "engine/base/out_of_memory.h"

namespace vigil {
namespace {

thread_local const Worker* current_worker = nullptr;

constexpr absl::Duration kRetryWithoutMemory = absl::Milliseconds(10);

}  // namespace

absl::Status Worker::Hold() {
  ++holds_;
  if (running_ || Start()) return absl::OkStatus();
  --holds_;
  return absl::ResourceExhaustedError(
      "cannot start a thread: the process is at its limit of threads or of memory; nothing was "
      "applied");
}

void Worker::Stop() {
  Thread thread;
  {
    MutexLock lock(mu_);
    stopped_ = true;
    thread = std::move(thread_);
  }
  wakeup_.Notify();
  thread.Join();
}

bool Worker::IsCurrent() const { return current_worker == this; }

bool Worker::Start() {
  MutexLock lock(mu_);
  if (running_ || stopped_) return true;
  const bool recurs = retired_at_ && SystemClock().Mono() - *retired_at_ < kLingerIfRecurring;
  running_ =
      thread_.TryStart(name_, [this, recurs] { Run(recurs ? kLingerIfRecurring : kLinger); });
  refused_ = !running_;
  return running_;
}

void Worker::Run(absl::Duration linger) {
  current_worker = this;
  for (absl::Duration idle;;) {
    const uint64_t seen = wakeup_.Seen();
    if (stopped_) break;
    MonoTime next;
    if (!CatchBadAlloc([&] { next = step_(); })) next = SystemClock().Mono() + kRetryWithoutMemory;
    // Sleep for at most kLinger, even if the next step is due later. The work that is due at `next`
    // may be cancelled without a Wake(), and the thread should then notice that it is idle and
    // exit.
    const MonoTime until = std::min(next, SystemClock().Mono() + kLinger);
    const bool has_work = wakeup_.WaitPast(seen, until) || next != kIdle;
    idle = has_work ? absl::ZeroDuration() : idle + kLinger;
    if (idle >= linger && Retire(seen)) break;
  }
  current_worker = nullptr;
}

// Returns true if the thread must exit. The thread must not access this object afterwards.
bool Worker::Retire(uint64_t seen) {
  MutexLock lock(mu_);
  if (stopped_) return true;
  // Clear running_ first, and then check for new work. Wake() and Hold() update their counters
  // before they read running_. So either they start a new thread, or this check sees their update.
  running_ = false;
  if (wakeup_.Seen() != seen || holds_ > 0) {
    running_ = true;
    return false;
  }
  // Detach instead of letting the next Start() join. This thread still has to destroy the
  // application's thread_local objects, and the caller of Start() must not wait for that.
  thread_.Detach();
  retired_at_ = SystemClock().Mono();
  return true;
}

}  // namespace vigil
