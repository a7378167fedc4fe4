// Signal: tells waiting threads that something has changed.
//
// Notify() costs one atomic increment when no thread waits, so it can be called for every write. A
// waiting thread reads Seen(), tests its condition, and only then waits for the signal to move past
// what it saw: it cannot miss a wake-up.
//
//   for (uint64_t seen = s.Seen(); !done(); seen = s.Seen()) {
//     if (!s.WaitPast(seen, deadline)) return TimedOut();
//   }
//
// It uses a futex instead of a condition variable: one notification may release dozens of writers,
// and if each had to lock a mutex again, it would sleep a second time.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_ENGINE_CONCURRENCY_SIGNAL_H_
#define VIGIL_ENGINE_CONCURRENCY_SIGNAL_H_

#include <atomic>
#include <cstdint>

#include "engine/concurrency/clock.h"
#include "engine/concurrency/futex.h"

namespace vigil {

class Signal {
 public:
  uint64_t Seen() const { return word_ / kStep; }

  void Notify() {
    if ((word_.fetch_add(kStep) & kAsleep) == 0) return;
    // Clear kAsleep here rather than in the woken threads, so that further notifications need no
    // system call while those threads wait to be scheduled.
    if ((word_.fetch_and(~kAsleep) & kAsleep) != 0) FutexWake(word_);
  }

  // Waits until Notify() has been called since `seen` was read. Returns false if `deadline`
  // (SystemClock) passes first.
  bool WaitPast(uint64_t seen, MonoTime deadline) {
    for (bool in_time = true; in_time && Seen() == seen;) {
      word_ |= kAsleep;
      // FutexWait does not sleep if the count has changed, or if kAsleep was cleared again.
      in_time = FutexWait(word_, seen * kStep + kAsleep, deadline);
    }
    return Seen() != seen;
  }

 private:
  static constexpr uint64_t kAsleep = 1;  // This bit is set if a thread may be sleeping.
  static constexpr uint64_t kStep = 2;    // The higher bits count the notifications.

  std::atomic<uint64_t> word_{0};
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_SIGNAL_H_
