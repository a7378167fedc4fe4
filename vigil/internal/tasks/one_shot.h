// OneShot: a value that one thread waits for and another supplies. It turns a call with a callback
// into one that blocks. Unlike with std::promise, several threads may race to supply the value, and
// the wait can be cancelled.
//
// Thread-safety: thread-safe.
// Lifetime: the object may be destroyed once it has a value. If Set() may be called after the
// waiter has given up, both threads must share ownership.
#ifndef VIGIL_INTERNAL_TASKS_ONE_SHOT_H_
#define VIGIL_INTERNAL_TASKS_ONE_SHOT_H_

#include <optional>
#include <stop_token>
#include <utility>

#include "engine/concurrency/limit.h"
#include "engine/concurrency/mutex.h"

namespace vigil {

template <typename T>
class OneShot {
 public:
  // Stores `value` and returns true. Returns false and does nothing if a value is already set.
  bool Set(T value) {
    const MutexLock lock(mu_);
    if (value_) return false;
    value_.emplace(std::move(value));
    changed_.NotifyAll();
    return true;
  }

  bool ready() const {
    const MutexLock lock(mu_);
    return value_.has_value();
  }

  // Waits until a value is set. Returns false if `limit` expires or is cancelled first.
  bool Await(const Limit& limit) {
    const std::stop_callback wake(limit.stop, [this] {
      const MutexLock lock(mu_);
      changed_.NotifyAll();
    });
    const MutexLock lock(mu_);
    while (!value_ && !limit.stop.stop_requested() && changed_.WaitUntil(mu_, limit.deadline))
      continue;
    return value_.has_value();
  }

  // Waits for the value, however long that takes.
  T& Get() {
    const MutexLock lock(mu_);
    while (!value_) changed_.Wait(mu_);
    return *value_;
  }

 private:
  mutable Mutex mu_;
  CondVar changed_;
  std::optional<T> value_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_TASKS_ONE_SHOT_H_
