// Mutex, MutexLock and CondVar wrap the standard types with Abseil's thread-safety annotations.
//
// We avoid absl::Mutex because Debian's Abseil is not instrumented. ThreadSanitizer would see no
// lock at all, and would report every guarded access as a race.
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

// Calls try_lock() repeatedly for a short time, and returns true if it succeeded. Most locks here
// are held for one lookup, or at most a few microseconds, so spinning is cheaper than sleeping.
template <typename TryLock>
bool SpinToLock(TryLock try_lock) {
  // The spin is limited by time, because a pause instruction takes 3 to 140 cycles depending on the
  // processor.
  constexpr std::chrono::microseconds kSpin{50};
  constexpr int kPausesMax = 512;  // The maximum number of pauses between two attempts.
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
      // Do not spin, because ThreadSanitizer learns no lock order from try_lock().
      return mu_.lock();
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

  // Returns false if `deadline` (on SystemClock) has passed.
  bool WaitUntil(Mutex& mu, MonoTime deadline) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu) {
    if (deadline == MonoTime::InfiniteFuture()) {
      Wait(mu);
      return true;
    }
    std::unique_lock<std::mutex> lock(mu.mu_, std::adopt_lock);
    const std::chrono::steady_clock::time_point until{
        std::chrono::nanoseconds(ToKernelDeadlineNs(deadline))};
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
