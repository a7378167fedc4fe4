// MemoryLimit: keeps writes within the node's memory. It applies back-pressure while the log or the
// reclaimer is behind, and evicts keys for max_memory.
//
// A new master may use more than max_memory: its data were just loaded, or it was a replica of this
// group or of an external system, and replicas do not evict. The same happens when max_memory is
// lowered. The excess is called the *surplus*, and the limit is temporarily raised by that amount.
// A writer therefore evicts only enough for its own write, while the housekeeper thread evicts the
// surplus in the background.
//
// Thread-safety: thread-safe. Only Fits() and Exceeded() may be called with a shard locked.
// Lifetime: the constructor's arguments must outlive this object.
#ifndef VIGIL_ENGINE_TRANSACTION_MEMORY_LIMIT_H_
#define VIGIL_ENGINE_TRANSACTION_MEMORY_LIMIT_H_

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "absl/types/span.h"
#include "engine/concurrency/clock.h"
#include "engine/draft/memory_need.h"
#include "engine/housekeeping/lazy_free.h"
#include "engine/keyspace/compactor.h"
#include "engine/keyspace/data_set.h"
#include "engine/log/log.h"
#include "engine/memory/reclaimer.h"
#include "vigil/policies.h"

namespace vigil::engine {

// The keys that a write names. They are not evicted to make room for that write, because the write
// must find the keys that it changes. Immutable. Lifetime: the names must outlive this object.
class ExemptKeys {
 public:
  ExemptKeys() = default;  // Exempts no keys.
  ExemptKeys(absl::Span<const KeyName> names, const DataSet& data);

  // Returns the hashes of the keys, in ascending order.
  absl::Span<const uint64_t> hashes() const { return hashes_; }
  // Returns a lower bound of the memory freed by evicting all non-exempt keys of a shard.
  size_t EvictableBytes(size_t shard_id, const Shard& shard) const;

 private:
  struct Key {
    uint64_t hash;
    size_t shard_id;
    uint8_t database;  // The physical database number.
    std::string_view name;

    auto operator<=>(const Key&) const = default;
  };

  absl::InlinedVector<Key, 2> keys_;  // Sorted, without duplicates.
  absl::InlinedVector<uint64_t, 2> hashes_;
};

class MemoryLimit {
 public:
  // `max_memory` is in bytes, and 0 means no limit.
  MemoryLimit(size_t max_memory, Eviction policy, DataSet& data, Log& log, Reclaimer& reclaimer,
              const Clock& clock)
      : max_memory_(OrNoLimit(max_memory)),
        policy_(policy),
        data_(data),
        log_(log),
        reclaimer_(reclaimer),
        clock_(clock),
        compactors_(data.shards(), Compactor(kEmptyPercent)) {}

  // Returns true if Admit() would return OK without waiting. `adds` is true for a write that adds
  // data.
  bool Admits(bool adds) const { return log_.Admits(adds) && reclaimer_.HasCapacity(); }
  // Waits until the log and the reclaimer have capacity for another write, at most until
  // `deadline`. Errors: as Log::Admit().
  absl::Status Admit(MonoTime deadline, bool adds = true) {
    if (absl::Status s = log_.Admit(deadline, adds); !s.ok()) return s;
    return reclaimer_.HasCapacity() ? absl::OkStatus() : reclaimer_.AwaitCapacity(deadline);
  }
  bool Fits(const MemoryNeed& need) const {
    return max_memory_ == kNoLimit || need.growth() == 0 ||
           data_.used_bytes() + need.growth() <= limit() || data_.is_external_replica();
  }
  bool Fits(const QueueNeed& need) const {
    return need.growth == 0 || max_memory_ == kNoLimit ||
           data_.queue_bytes() + need.growth <= need.Share(target());
  }
  // Frees deleted queues until Fits(need). Returns kResourceExhausted if that is not enough.
  absl::Status FreeFor(const QueueNeed& need, MonoTime deadline);
  // Returns true if this node accepts writes, uses more memory than its limit, and may not evict.
  // Always false if eviction is enabled, because only EvictFor() can then tell whether a write
  // fits.
  bool Exceeded() const {
    return max_memory_ != kNoLimit && (policy_ == Eviction::kNoEviction || !evicts_) &&
           data_.used_bytes() > target() && data_.flushed_cells() == 0 && data_.orphans() == 0 &&
           log_.gate_open() && !data_.is_external_replica();
  }
  // Evicts until Fits(need), but never evicts one of `keys`. Returns kResourceExhausted, without
  // evicting, if eviction cannot free enough.
  absl::Status EvictFor(const MemoryNeed& need, absl::Span<const KeyName> keys, MonoTime deadline);
  // Counts a write that was refused for lack of memory, for refused_writes().
  void CountRefusal() { ++refused_; }
  // Frees some memory of one shard. Returns false if there was nothing to evict.
  bool EvictOne(size_t shard_id, const ExemptKeys& exempt);
  // Returns how many evictions the calling thread has appended to the log of any engine.
  static uint64_t EvictionsOfThisThread();

  // Changes the limit and the policy. Only one thread may call it at a time.
  void Set(size_t max_memory, Eviction policy);

  // Loosens the options of Set(), so that fewer keys are evicted. The limit becomes at least
  // `max_memory`, where 0 means no limit. If `evicts` is false, writes at the limit are refused.
  // Does not wait. Only one thread may call it at a time, but it may run concurrently with Set().
  void Relax(size_t max_memory, bool evicts);

  // Raises the limit to the memory now in use. Call it before the node starts accepting writes.
  void AcceptSurplus();
  // Evicts towards max_memory until `deadline` (SystemClock). Returns false if it stopped early and
  // should be called again.
  bool EvictSurplus(MonoTime deadline);

  size_t max_memory() const {
    const size_t bytes = max_memory_ == kNoLimit ? kNoLimit : target();
    return bytes == kNoLimit ? 0 : bytes;
  }
  bool evicts() const { return max_memory_ != kNoLimit && policy_ != Eviction::kNoEviction; }
  Eviction policy() const { return policy_; }
  uint64_t evicted_keys() const { return evicted_; }
  uint64_t refused_writes() const { return refused_; }

 private:
  // Once this percentage of a shard's memory is unused holes, each eviction also does a step of
  // compaction. The housekeeper thread alone is too slow when the typical size of values changes,
  // because the new values then do not fit into the holes that evictions leave.
  static constexpr size_t kEmptyPercent = 16;
  // The stored value for "no limit". It is not 0, because an eviction that is in progress when the
  // limit is removed would take 0 as the limit, and empty the store.
  static constexpr size_t kNoLimit = SIZE_MAX / 2;

  static size_t OrNoLimit(size_t max_memory) {
    return max_memory == 0 ? kNoLimit : std::min(max_memory, kNoLimit);
  }
  size_t target() const { return std::max<size_t>(max_memory_, floor_); }
  size_t limit() const { return std::max<size_t>(target(), accepted_); }

  // The shard in which to evict next.
  size_t ChooseShard();
  bool HasCapacity() const { return log_.HasCapacity() && reclaimer_.HasCapacity(); }
  // Whether evicting other keys than `exempt` can free enough.
  bool CanFree(const MemoryNeed& need, const ExemptKeys& exempt) const;
  // The error of a write that does not fit.
  absl::Status Refuse(const MemoryNeed& need);

  std::atomic<size_t> max_memory_;
  std::atomic<Eviction> policy_;
  DataSet& data_;
  Log& log_;
  Reclaimer& reclaimer_;
  const Clock& clock_;
  LazyFree lazy_free_{data_, log_};
  std::atomic<size_t> floor_{0};  // floor_ and evicts_ hold the arguments of Relax().
  std::atomic<bool> evicts_{true};
  std::atomic<size_t> accepted_{0};    // The raised limit. Above target() if there is a surplus.
  std::atomic<size_t> next_shard_{0};  // evictions go round-robin
  std::atomic<bool> few_keys_{true};   // True if the shard of the last eviction had few keys.
  std::vector<Compactor> compactors_;  // Each is guarded by the lock of its shard.
  std::atomic<uint64_t> evicted_{0};
  std::atomic<uint64_t> refused_{0};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TRANSACTION_MEMORY_LIMIT_H_
