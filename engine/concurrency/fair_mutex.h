// FairMutex is a mutex that does not let a busy thread starve other threads.
//
// A thread that unlocks a plain Mutex can lock it again before a sleeping waiter has woken up, and
// may do so a thousand times in a row. With FairMutex, the thread may overtake the waiter for half
// a millisecond, and must then queue behind it. This is eventual fairness, as in Go's sync.Mutex.
// Strict FIFO order would cost a context switch for each acquisition.
//
// The locking algorithm is from Drepper, "Futexes are tricky" (2011). When inlined, it takes a
// tenth of the instructions of a std::mutex.
#ifndef VIGIL_ENGINE_CONCURRENCY_FAIR_MUTEX_H_
#define VIGIL_ENGINE_CONCURRENCY_FAIR_MUTEX_H_

#include <atomic>
#include <chrono>
#include <cstdint>
#include <mutex>

#include "absl/base/thread_annotations.h"
#include "engine/base/thread_sanitizer.h"
#include "engine/concurrency/futex.h"
#include "engine/concurrency/mutex.h"

namespace vigil {

class ABSL_LOCKABLE FairMutex {
 public:
  void Lock() ABSL_EXCLUSIVE_LOCK_FUNCTION() {
    if (!TryLock()) LockSlowly();
  }
  // A successful TryLock() is reported to ThreadSanitizer as an ordinary Lock(), so that the lock
  // order is checked. The order matters here, because callers fall back to Lock() when TryLock()
  // fails.
  bool TryLock() ABSL_EXCLUSIVE_TRYLOCK_FUNCTION(true) {
    const bool taken = !Starving() && TakeIfFree();
    if (kThreadSanitizer && taken) AnnotateLocked(this);
    return taken;
  }
  void Unlock() ABSL_UNLOCK_FUNCTION() {
    AnnotateUnlocking(this);
    if (word_.exchange(kFree, std::memory_order_release) == kAwaited) FutexWake(word_);
  }

  // Contended() returns true if a thread is waiting for the mutex. Starving() returns true if a
  // waiter has slept for longer than kStarvationThreshold.
  bool Contended() const { return waiting_ > 0; }
  bool Starving() const {
    const Time since = asleep_since_.load(std::memory_order_relaxed);
    return since != Time() && Time::clock::now() - since > kStarvationThreshold;
  }

 private:
  using Time = std::chrono::steady_clock::time_point;
  static constexpr std::chrono::microseconds kStarvationThreshold{500};

  enum : uint64_t { kFree, kLocked, kAwaited };

  bool TakeIfFree() {
    uint64_t free = kFree;
    return word_.compare_exchange_strong(free, kLocked, std::memory_order_acquire);
  }
  [[gnu::noinline, gnu::cold]] void LockSlowly() {
    ++waiting_;
    if (Starving() || !SpinToLock([this] { return TakeIfFree(); })) {
      const std::lock_guard first(turnstile_);
      asleep_since_ = Time::clock::now();
      while (word_.exchange(kAwaited, std::memory_order_acquire) != kFree)
        FutexWait(word_, kAwaited, MonoTime::InfiniteFuture());
      asleep_since_ = Time();
    }
    --waiting_;
    AnnotateLocked(this);
  }

  std::atomic<uint64_t> word_{kFree};
  std::atomic<Time> asleep_since_{};
  std::atomic<int> waiting_{0};
  // Waiters queue on this mutex, so that only its holder sleeps on the futex word_.
  std::mutex turnstile_;
};

class ABSL_SCOPED_LOCKABLE FairLock {
 public:
  explicit FairLock(FairMutex& mu) ABSL_EXCLUSIVE_LOCK_FUNCTION(mu) : mu_(mu) { mu_.Lock(); }
  struct Held {};
  FairLock(FairMutex& mu, Held) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu) : mu_(mu) {}
  ~FairLock() ABSL_UNLOCK_FUNCTION() { mu_.Unlock(); }
  FairLock(const FairLock&) = delete;
  FairLock& operator=(const FairLock&) = delete;

 private:
  FairMutex& mu_;
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_FAIR_MUTEX_H_
