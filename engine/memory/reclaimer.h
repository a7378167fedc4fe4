// Reclaimer: the LargeMemory of an engine. It returns the memory of large values to the system in
// the background.
//
// A writer, an eviction or the last reader of a value releases the value's memory with Give() or
// Free(). The memory then stays in the BlockHeap until Drain() returns it to the system.
//
// Freed memory can be allocated again at once. The housekeeper calls Drain(). Writes wait in
// AwaitCapacity() while kWaitingMax bytes or more are waiting to be drained.
//
// Thread-safety: thread-safe.
// Lifetime: shared with the cells, because a reader's pin may outlive the engine. After Close() no
// thread calls Drain() any more, so Give() frees the memory itself.
#ifndef VIGIL_ENGINE_MEMORY_RECLAIMER_H_
#define VIGIL_ENGINE_MEMORY_RECLAIMER_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "absl/status/status.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/signal.h"
#include "engine/concurrency/wait_meter.h"
#include "engine/memory/block_heap.h"
#include "engine/memory/large_memory.h"

namespace vigil::engine {

class Reclaimer final : public LargeMemory {
 public:
  // Writes wait while this many freed bytes are not drained yet. The limit is four times the
  // highest allowed max_value_bytes.
  static constexpr size_t kWaitingMax = 256 << 20;

  // `wakeup` is notified when there is something to drain, and must live until Close() returns.
  // `max_memory` is the engine's memory limit, or 0 if there is none.
  explicit Reclaimer(Signal& wakeup, size_t max_memory = 0);
  ~Reclaimer() override { Close(); }

  void* Allocate(size_t bytes) override;
  void Free(void* memory, size_t bytes) override;
  void Give(void* memory, size_t bytes) override;
  bool SparseAt(const void* inner, size_t bytes) const override {
    return heap_.SparseAt(inner, bytes);
  }
  double fragmentation() const override { return heap_.fragmentation(); }

  // Returns freed memory to the system on the caller's thread. Keeps a reserve that busy writers
  // are likely to allocate again.
  void Drain();
  // Also returns most of the reserve that Drain() keeps. Call it several times a second.
  void Trim();
  // Frees everything, and makes Give() free memory itself from now on.
  void Close();

  bool HasCapacity() const { return waiting_bytes_ < kWaitingMax; }
  // Waits until HasCapacity().
  absl::Status AwaitCapacity(MonoTime deadline);

  struct Counts {
    uint64_t waiting = 0;        // Very large values that are waiting for Drain().
    uint64_t waiting_bytes = 0;  // The total size of the waiting values.
    uint64_t freed = 0;          // Very large values that Drain() has handled.
    size_t free_bytes = 0;       // Memory that is resident in the heap but not in use.
    uint64_t refused = 0;        // Calls of AwaitCapacity() that timed out.
    Waits delays;                // The waits in AwaitCapacity().
  };
  Counts counts() const;

 private:
  // Returns the slot that caches one free block of size `bytes`, or null if that size is not
  // cached. The pages of collections are reallocated often as they grow, and each reallocation in
  // the heap takes 3,000 instructions.
  std::atomic<void*>* SpareOf(size_t bytes) {
    return bytes % 64 == 0 && bytes / 64 < spares_.size() ? &spares_[bytes / 64] : nullptr;
  }
  // Records that `values` values with a total size of `bytes` were freed, and notifies wakeup_.
  void RequestDrain(uint64_t values, size_t bytes);

  Signal& wakeup_;
  BlockHeap heap_;
  std::array<std::atomic<void*>, 33> spares_{};
  Mutex mu_;
  // The number and size of the very large values passed to Give() since the last Drain().
  uint64_t given_ ABSL_GUARDED_BY(mu_) = 0;
  size_t given_bytes_ ABSL_GUARDED_BY(mu_) = 0;
  bool closed_ ABSL_GUARDED_BY(mu_) = false;
  std::atomic<uint64_t> waiting_{0};
  std::atomic<size_t> waiting_bytes_{0};
  std::atomic<uint64_t> freed_{0};
  std::atomic<uint64_t> refused_{0};
  WaitMeter delays_;
  Signal drained_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_MEMORY_RECLAIMER_H_
