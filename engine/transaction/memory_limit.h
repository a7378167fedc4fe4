// MemoryLimit: keeps writes within the node's memory. It applies back-pressure
// while the log or the reclaimer is behind, and evicts keys for max_memory.
//
// When a node becomes the master, more than max_memory may be in use: the data
// were loaded, or it was a replica or an external replica, which do not evict. Likewise when
// max_memory is lowered. That surplus raises the limit for a while, so that a
// writer evicts for its own write only, and the housekeeper evicts the rest.
//
// Thread-safety: thread-safe. Only Fits() and Exceeded() may be called with a shard
// locked.
// Lifetime: what the constructor gets outlives it.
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

// The keys that a write names. They are not evicted to free memory for it, because it
// must find what it changes. Immutable. Lifetime: the names outlive it.
class ExemptKeys {
 public:
  ExemptKeys() = default;  // none
  ExemptKeys(absl::Span<const KeyName> names, const DataSet& data);

  // In ascending order.
  absl::Span<const uint64_t> hashes() const { return hashes_; }
  // The least memory that evicting all other keys of a shard frees.
  size_t EvictableBytes(size_t shard_id, const Shard& shard) const;

 private:
  struct Key {
    uint64_t hash;
    size_t shard_id;
    uint8_t database;  // physical
    std::string_view name;

    auto operator<=>(const Key&) const = default;
  };

  absl::InlinedVector<Key, 2> keys_;  // each once
  absl::InlinedVector<uint64_t, 2> hashes_;
};

class MemoryLimit {
 public:
  // `max_memory`: in bytes; 0: no limit.
  MemoryLimit(size_t max_memory, Eviction policy, DataSet& data, Log& log, Reclaimer& reclaimer,
              const Clock& clock)
      : max_memory_(OrNoLimit(max_memory)),
        policy_(policy),
        data_(data),
        log_(log),
        reclaimer_(reclaimer),
        clock_(clock),
        compactors_(data.shards(), Compactor(kEmptyPercent)) {}

  // Whether Admit() is sure to return OK at once.
  bool Admits(bool adds) const { return log_.Admits(adds) && reclaimer_.HasCapacity(); }
  // Waits until the log and the reclaimer have capacity for another write, at
  // most until `deadline`. Errors: as Log::Admit().
  absl::Status Admit(MonoTime deadline, bool adds = true) {
    if (absl::Status s = log_.Admit(deadline, adds); !s.ok()) return s;
    return reclaimer_.HasCapacity() ? absl::OkStatus() : reclaimer_.AwaitCapacity(deadline);
  }
  bool Fits(const MemoryNeed& need) const {
    return max_memory_ == kNoLimit || need.growth() == 0 ||
           data_.used_bytes() + need.growth() <= limit() || data_.is_external_replica();
  }
  // Whether this node takes writes, is above its limit, and has no policy that may free
  // memory. Under any other policy, only EvictFor() finds out whether a write fits.
  bool Exceeded() const {
    return max_memory_ != kNoLimit && (policy_ == Eviction::kNoEviction || !evicts_) &&
           data_.used_bytes() > target() && data_.flushed_cells() == 0 && data_.orphans() == 0 &&
           log_.gate_open() && !data_.is_external_replica();
  }
  // Evicts until Fits(need), but never one of `keys`.
  // kResourceExhausted: that cannot free enough; then nothing is evicted.
  absl::Status EvictFor(const MemoryNeed& need, absl::Span<const KeyName> keys, MonoTime deadline);
  // For the status: a write ends with that error.
  void CountRefusal() { ++refused_; }
  // Frees some memory of one shard. False: there was nothing to evict.
  bool EvictOne(size_t shard_id, const ExemptKeys& exempt);

  // Replaces the arguments of the constructor. One caller at a time.
  void Set(size_t max_memory, Eviction policy);

  // Overrules Set() in favour of the data: the limit is at least `max_memory` (0:
  // there is none), and unless `evicts`, writes at the limit are refused. Does not
  // wait. One caller at a time, which may run beside Set().
  void Relax(size_t max_memory, bool evicts);

  // Raises the limit to what is in use. Call it before the gate opens.
  void AcceptSurplus();
  // Evicts towards max_memory until `deadline` (SystemClock). False: call
  // again.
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
  // When the sizes of values shift, evictions leave holes that the new values do
  // not fit into, faster than the housekeeper compacts. From this share of empty
  // memory on, each eviction does some of that work.
  static constexpr size_t kEmptyPercent = 16;
  // Not 0: an eviction that is under way when the limit is removed would take
  // that for a limit, and empty the store.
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
  std::atomic<size_t> floor_{0};  // of Relax(), like the next
  std::atomic<bool> evicts_{true};
  std::atomic<size_t> accepted_{0};    // above target(): there is a surplus
  std::atomic<size_t> next_shard_{0};  // evictions go round-robin
  std::atomic<bool> few_keys_{true};   // in the shard of the last eviction
  std::vector<Compactor> compactors_;  // each under the lock of its shard
  std::atomic<uint64_t> evicted_{0};
  std::atomic<uint64_t> refused_{0};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TRANSACTION_MEMORY_LIMIT_H_
