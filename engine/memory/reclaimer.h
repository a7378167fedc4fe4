// Reclaimer: frees the memory of large values, and of their copies, in the
// background.
//
//   writer, eviction, reader's pin ─▶ Give ─▶ list, through the memory itself ─▶ Drain
//   writer: old log, copies ─▶ FreeLater ─▶ list ────────────────────────────────┘
//
// Give() only puts the memory on a list, however long that is; the housekeeper
// frees it in Drain(). The list is bounded because writes wait in
// AwaitCapacity() while it is too long. Its memory was in use before, so the
// store never takes more than it did at its largest, plus kWaitingMax.
//
// Thread-safety: thread-safe.
// Lifetime: shared with the cells, because a reader's pin may outlive the
// engine. After Close() no thread calls Drain() any more, so Give() and
// FreeLater() free the memory themselves.
#ifndef VIGIL_ENGINE_MEMORY_RECLAIMER_H_
#define VIGIL_ENGINE_MEMORY_RECLAIMER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/base/signal.h"
#include "engine/base/wait_meter.h"
#include "engine/memory/large_memory.h"

namespace vigil::engine {

class Reclaimer final : public LargeMemory {
 public:
  // Four of the largest values.
  static constexpr size_t kWaitingMax = 256 << 20;

  // `wakeup` is notified when there is something to drain. It must live until
  // Close() returns.
  explicit Reclaimer(Signal& wakeup) : wakeup_(wakeup) {}
  ~Reclaimer() override { Close(); }

  void Give(void* memory, size_t bytes) override;
  // If `owner` owns as much memory as is worth it (`bytes`, about), moves it out
  // and destroys it in Drain(). If not, leaves it as it is.
  template <typename Owner>
  void FreeLater(Owner& owner, size_t bytes) {
    if (bytes >= kBytesMin)
      Take(std::make_shared<Owner>(std::move(owner)), bytes);
  }
  // Frees what was given, on the caller's thread.
  void Drain();
  // Likewise, and makes Give() and FreeLater() free memory themselves from now
  // on.
  void Close();

  bool HasCapacity() const { return waiting_bytes_ < kWaitingMax; }
  // Waits until HasCapacity().
  absl::Status AwaitCapacity(MonoTime deadline);

  struct Counts {
    uint64_t waiting = 0;        // given, to be freed
    uint64_t waiting_bytes = 0;  // of them, and of what FreeLater() took
    uint64_t freed = 0;          // given, and freed by Drain
    uint64_t refused = 0;        // by AwaitCapacity
    Waits delays;                // in AwaitCapacity
  };
  Counts counts() const;

 private:
  // A node of the list, at the beginning of the memory that is to be freed.
  struct Waiting {
    Waiting* next;
    size_t bytes;
  };
  // What FreeLater() took.
  struct Owned {
    std::shared_ptr<void> owner;
    size_t bytes;
  };

  void Take(std::shared_ptr<void> owner, size_t bytes);

  Signal& wakeup_;
  Mutex mu_;
  Waiting* first_ ABSL_GUARDED_BY(mu_) = nullptr;
  std::vector<Owned> owned_ ABSL_GUARDED_BY(mu_);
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
