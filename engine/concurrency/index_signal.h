// IndexSignal is like Signal (signal.h), but each thread waits for a growing index to reach a value
// of its own. A notification wakes only the threads whose values were reached. If 64 writers wait
// for a commit and ten of their records are committed, only those ten writers wake up.
//
//   for (uint64_t seen = s.Seen(); !done(); seen = s.Seen()) {
//     if (!s.WaitPast(seen, deadline, index)) return TimedOut();
//   }
//
// Threads whose indexes differ by a multiple of 31 are woken together, so wake-ups may be spurious.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_ENGINE_CONCURRENCY_INDEX_SIGNAL_H_
#define VIGIL_ENGINE_CONCURRENCY_INDEX_SIGNAL_H_

#include <atomic>
#include <cstdint>

#include "engine/concurrency/clock.h"
#include "engine/concurrency/futex.h"

namespace vigil {

class IndexSignal {
 public:
  uint64_t Seen() const { return sequence_.load(std::memory_order_seq_cst); }

  // Wakes all threads. Call it when something other than the index has changed.
  void Notify() { Wake(kAllFutexBits); }
  // Wakes the threads that wait for an index in (from, to].
  void Notify(uint64_t from, uint64_t to) {
    if (to - from >= kNumberBits) return Wake(kAllFutexBits);
    uint32_t bits = kAnyBit;
    for (uint64_t index = from + 1; index <= to; ++index) bits |= BitOf(index);
    Wake(bits);
  }

  // Like Signal::WaitPast, but only notifications that cover `index` wake the thread. The call may
  // also return true after other notifications, so the caller must test its condition again.
  bool WaitPast(uint64_t seen, MonoTime deadline, uint64_t index) {
    return Wait(seen, deadline, BitOf(index));
  }
  // Like the overload above, but every notification wakes the thread.
  bool WaitPast(uint64_t seen, MonoTime deadline) { return Wait(seen, deadline, kAnyBit); }

 private:
  static constexpr uint32_t kNumberBits = 31;
  static constexpr uint32_t kAnyBit = uint32_t{1} << kNumberBits;
  static uint32_t BitOf(uint64_t index) { return uint32_t{1} << (index % kNumberBits); }

  // Wakes the threads whose bit is in `bits`, but skips the system call if no thread waits. No
  // wake-up is lost: either Wake() sees the waiter, or the waiter sees the new sequence number.
  void Wake(uint32_t bits) {
    sequence_.fetch_add(1, std::memory_order_seq_cst);
    if (waiters_.load(std::memory_order_seq_cst) == 0) return;
    FutexWake(sequence_, bits);
  }
  bool Wait(uint64_t seen, MonoTime deadline, uint32_t bits) {
    waiters_.fetch_add(1, std::memory_order_seq_cst);
    bool in_time = true;
    while (Seen() == seen && in_time) in_time = FutexWait(sequence_, seen, deadline, bits);
    waiters_.fetch_sub(1, std::memory_order_seq_cst);
    return Seen() != seen;
  }

  std::atomic<uint64_t> sequence_{0};
  std::atomic<int> waiters_{0};
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_INDEX_SIGNAL_H_
