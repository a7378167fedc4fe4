// RunningBodies: the transactions that hold locks at this moment.
//
// The body of a transaction is application code, and may never return. Nothing can interrupt it.
// But another thread can see that the same body is still running (replication/watchdog.h), and
// revoke its right to commit. This costs a transaction a few atomic stores, in the slot of its
// first shard. It takes no further lock, and reads no clock.
//
// Thread-safety: thread-safe, and no method waits.
#ifndef VIGIL_ENGINE_TRANSACTION_RUNNING_BODIES_H_
#define VIGIL_ENGINE_TRANSACTION_RUNNING_BODIES_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/time/time.h"
#include "absl/types/span.h"
#include "engine/concurrency/lock_holder.h"

namespace vigil::engine {

class RunningBodies {
  struct Slot;

 public:
  explicit RunningBodies(size_t shards) : slots_(shards) {
    for (size_t i = 0; i < shards; ++i) slots_[i].state = i * kIdUnit;
  }

  // Registers one run of a body. Lifetime: `shards` must stay locked while the Run exists.
  class Run {
   public:
    Run(RunningBodies& bodies, absl::Span<const size_t> shards, absl::Duration busy_after)
        : slot_(shards.empty() || busy_after == absl::InfiniteDuration()
                    ? nullptr
                    : &bodies.slots_[shards.front()]) {
      if (slot_ == nullptr) return;
      ended_ = slot_->state.load(kRelaxed) / kIdUnit * kIdUnit + bodies.slots_.size() * kIdUnit;
      slot_->busy_after_ms.store(absl::ToInt64Milliseconds(busy_after), kRelaxed);
      slot_->state.store(ended_ | kRuns, std::memory_order_release);
    }
    ~Run() {
      if (slot_ != nullptr) slot_->state.store(ended_, kRelaxed);
    }
    Run(const Run&) = delete;
    Run& operator=(const Run&) = delete;

    bool revoked() const { return slot_ != nullptr && (slot_->state.load() & kRevoked) != 0; }

   private:
    Slot* const slot_;  // Null if the body holds no lock or has no time limit.
    uint64_t ended_ = 0;
  };

  std::vector<LockHolder> List() const {
    std::vector<LockHolder> running;
    for (const Slot& slot : slots_) {
      const uint64_t state = slot.state;
      if ((state & kRuns) == 0) continue;
      running.push_back({state / kIdUnit, absl::Milliseconds(slot.busy_after_ms.load())});
    }
    return running;
  }

  // Revokes the right of the body `id` to commit. Does nothing if that body has ended.
  void Revoke(uint64_t id) {
    uint64_t runs = id * kIdUnit | kRuns;
    slots_[id % slots_.size()].state.compare_exchange_strong(runs, runs | kRevoked);
  }

 private:
  static constexpr std::memory_order kRelaxed = std::memory_order_relaxed;
  // Slot::state = id * kIdUnit + flags, where `id` identifies the last body that used the slot, and
  // the flags are kRuns and kRevoked. A body's slot is slots_[id % slots_.size()].
  static constexpr uint64_t kRuns = 1;
  static constexpr uint64_t kRevoked = 2;
  static constexpr uint64_t kIdUnit = 4;

  struct alignas(64) Slot {
    std::atomic<uint64_t> state;
    std::atomic<int64_t> busy_after_ms;
  };

  std::vector<Slot> slots_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TRANSACTION_RUNNING_BODIES_H_
