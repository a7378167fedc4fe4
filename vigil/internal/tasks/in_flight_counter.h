// InFlightCounter: counts the operations of one kind, so that a shutdown can wait for their end.
//
// Thread-safety: thread-safe.
// Lifetime: the counter must outlive its tokens.
#ifndef VIGIL_INTERNAL_TASKS_IN_FLIGHT_COUNTER_H_
#define VIGIL_INTERNAL_TASKS_IN_FLIGHT_COUNTER_H_

#include <cstddef>
#include <memory>

#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"

namespace vigil {

class InFlightCounter {
 public:
  struct Remover {
    void operator()(InFlightCounter* counter) const {
      const MutexLock lock(counter->mu_);
      if (--counter->count_ == 0) counter->is_zero_.NotifyAll();
    }
  };
  using Token = std::unique_ptr<InFlightCounter, Remover>;

  // Counts an operation until the result is destroyed.
  Token Add() {
    const MutexLock lock(mu_);
    ++count_;
    return Token(this);
  }

  // Returns when no operation is in flight, or at `deadline`.
  void AwaitNone(MonoTime deadline) {
    const MutexLock lock(mu_);
    while (count_ > 0 && is_zero_.WaitUntil(mu_, deadline)) continue;
  }

 private:
  Mutex mu_;
  CondVar is_zero_;
  size_t count_ ABSL_GUARDED_BY(mu_) = 0;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_TASKS_IN_FLIGHT_COUNTER_H_
