// FairMutex: a mutex that a busy thread cannot keep from the others.
//
// A thread that unlocks a Mutex can lock it again before a sleeper has woken up, and
// may do so a thousand times in a row. Here it may overtake for half a millisecond,
// and then queues behind the sleeper. That is eventual fairness, as in Go's sync.Mutex;
// strict turns would cost a switch of threads for each of them.
#ifndef VIGIL_ENGINE_BASE_FAIR_MUTEX_H_
#define VIGIL_ENGINE_BASE_FAIR_MUTEX_H_

#include <atomic>
#include <chrono>
#include <mutex>

#include "absl/base/thread_annotations.h"
#include "engine/base/mutex.h"

namespace vigil {

class ABSL_LOCKABLE FairMutex {
 public:
  void Lock() ABSL_EXCLUSIVE_LOCK_FUNCTION() {
    Lock([] {});
  }
  // Calls on_wait() first if it cannot have the lock at once.
  template <typename OnWait>
  void Lock(OnWait on_wait) ABSL_EXCLUSIVE_LOCK_FUNCTION() {
    if (!Starving() && mu_.try_lock()) return;
    on_wait();
    LockSlowly();
  }
  void Unlock() ABSL_UNLOCK_FUNCTION() { mu_.unlock(); }

  // Whether a thread is waiting for the mutex; and whether for too long.
  bool Contended() const { return waiting_ > 0; }
  bool Starving() const {
    const Time since = asleep_since_.load(std::memory_order_relaxed);
    return since != Time() && Time::clock::now() - since > kPatience;
  }

 private:
  using Time = std::chrono::steady_clock::time_point;
  static constexpr std::chrono::microseconds kPatience{500};

  void LockSlowly() {
    ++waiting_;
    if (Starving() || !SpinToLock(mu_)) {
      const std::lock_guard first(turnstile_);
      asleep_since_ = Time::clock::now();
      mu_.lock();
      asleep_since_ = Time();
    }
    --waiting_;
  }

  std::mutex mu_;
  std::atomic<Time> asleep_since_{};
  std::atomic<int> waiting_{0};
  std::mutex turnstile_;  // held by the one thread that sleeps on mu_
};

class ABSL_SCOPED_LOCKABLE FairLock {
 public:
  // The further argument, if any, is that of Lock().
  template <typename... OnWait>
  explicit FairLock(FairMutex& mu, OnWait... on_wait)
      ABSL_EXCLUSIVE_LOCK_FUNCTION(mu)
      : mu_(mu) {
    mu_.Lock(on_wait...);
  }
  ~FairLock() ABSL_UNLOCK_FUNCTION() { mu_.Unlock(); }
  FairLock(const FairLock&) = delete;
  FairLock& operator=(const FairLock&) = delete;

 private:
  FairMutex& mu_;
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_FAIR_MUTEX_H_
