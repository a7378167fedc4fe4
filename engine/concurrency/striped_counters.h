// StripedCounters: `kCounters` counters that any thread can increase in about a nanosecond.
//
// Each thread has its own row of counters (thread_slot.h), which it updates with plain loads and
// stores. Threads without a slot share the last row and add atomically.
//
// Thread-safety: thread-safe. While other threads count, a sum does not belong to one exact moment,
// but it misses nothing that happened before the call.
#ifndef VIGIL_ENGINE_CONCURRENCY_STRIPED_COUNTERS_H_
#define VIGIL_ENGINE_CONCURRENCY_STRIPED_COUNTERS_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "engine/concurrency/thread_slot.h"

namespace vigil {

template <size_t kCounters>
class StripedCounters {
 public:
  void Add(size_t which, uint64_t n = 1) {
    const int slot = ThisThreadSlot();
    std::atomic<uint64_t>& count = rows_[static_cast<size_t>(slot)].of[which];
    if (slot < kThreadSlots) {
      count.store(count.load(std::memory_order_relaxed) + n, std::memory_order_relaxed);
    } else {
      count.fetch_add(n, std::memory_order_relaxed);
    }
  }

  uint64_t Sum(size_t which) const {
    uint64_t sum = 0;
    for (const Row& row : rows_) {
      sum += row.of[which].load(std::memory_order_relaxed);
    }
    return sum;
  }

 private:
  // Rows are aligned to 128 bytes, because the processor fetches 64-byte cache lines in pairs.
  struct alignas(128) Row {
    std::array<std::atomic<uint64_t>, kCounters> of{};
  };
  std::array<Row, kThreadSlots + 1> rows_;
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_STRIPED_COUNTERS_H_
