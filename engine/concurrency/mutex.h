// Mutex, MutexLock and CondVar: std's, with Abseil's thread-safety annotations.
//
// Not absl::Mutex: Debian's Abseil is not instrumented, so ThreadSanitizer would
// see no lock at all and report every guarded access as a race.
#ifndef VIGIL_ENGINE_CONCURRENCY_MUTEX_H_
#define VIGIL_ENGINE_CONCURRENCY_MUTEX_H_

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>

#include "absl/base/thread_annotations.h"
#include "engine/base/thread_sanitizer.h"
#include "engine/concurrency/clock.h"

namespace vigil {

// Calls try_lock() for a short while. Most locks here are held for one lookup, some
// for a few microseconds: less than it costs to sleep and be woken.
template <typename TryLock>
bool SpinToLock(TryLock try_lock) {
  // By the clock: a pause takes 3 cycles on one processor, 140 on another.
  constexpr std::chrono::microseconds kSpin{50};
  constexpr int kPausesMax = 512;  // between two tries
  const auto end = std::chrono::steady_clock::now() + kSpin;
  for (int pauses = 1; std::chrono::steady_clock::now() < end;
       pauses = std::min(2 * pauses, kPausesMax)) {
    for (int i = 0; i < pauses; ++i) {
#if defined(__x86_64__) || defined(__i386__)
      __builtin_ia32_pause();
#elif defined(__aarch64__)
      asm volatile("isb");
#endif
    }
    if (try_lock()) return true;
  }
  return false;
}

class ABSL_LOCKABLE Mutex {
 public:
  Mutex() = default;
  Mutex(const Mutex&) = delete;
  Mutex& operator=(const Mutex&) = delete;

  void Lock() ABSL_EXCLUSIVE_LOCK_FUNCTION() {
    if constexpr (kThreadSanitizer) {
      CheckLockOrder(&mu_);
      return mu_.lock();  // it learns no order from try_lock()
    }
    if (!mu_.try_lock() && !SpinToLock([this] { return mu_.try_lock(); })) mu_.lock();
  }
  // Returns false if the mutex is locked.
  bool TryLock() ABSL_EXCLUSIVE_TRYLOCK_FUNCTION(true) { return mu_.try_lock(); }
  void Unlock() ABSL_UNLOCK_FUNCTION() { mu_.unlock(); }

 private:
  friend class CondVar;

  std::mutex mu_;
};

class ABSL_SCOPED_LOCKABLE MutexLock {
 public:
  explicit MutexLock(Mutex& mu) ABSL_EXCLUSIVE_LOCK_FUNCTION(mu) : mu_(mu) { mu_.Lock(); }
  ~MutexLock() ABSL_UNLOCK_FUNCTION() { mu_.Unlock(); }
  MutexLock(const MutexLock&) = delete;
  MutexLock& operator=(const MutexLock&) = delete;

 private:
  Mutex& mu_;
};

// Spurious wake-ups happen: wait in a loop that tests the condition.
class CondVar {
 public:
  void Wait(Mutex& mu) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu) {
    std::unique_lock<std::mutex> lock(mu.mu_, std::adopt_lock);
    cv_.wait(lock);
    lock.release();
  }

  // Returns false when `deadline`, of SystemClock, has passed.
  bool WaitUntil(Mutex& mu, MonoTime deadline) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu) {
    if (deadline == MonoTime::InfiniteFuture()) {
      Wait(mu);
      return true;
    }
    std::unique_lock<std::mutex> lock(mu.mu_, std::adopt_lock);
    const std::chrono::steady_clock::time_point until{std::chrono::nanoseconds(deadline.ns)};
    const bool in_time = cv_.wait_until(lock, until) == std::cv_status::no_timeout;
    lock.release();
    return in_time;
  }

  void NotifyOne() { cv_.notify_one(); }
  void NotifyAll() { cv_.notify_all(); }

 private:
  std::condition_variable cv_;
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_MUTEX_H_
