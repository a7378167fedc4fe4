#include "engine/transaction/memory_limit.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"

namespace vigil::engine {
namespace {

// kBytesPerStep is roughly the smallest amount of memory that one eviction frees. EvictFor() tries
// at least kStepsMin evictions before it checks its deadline.
constexpr size_t kBytesPerStep = 32;
constexpr size_t kStepsMin = 1000;
// The maximum number of evictions in one call of EvictSurplus(). The holes that evictions leave
// count as used memory until the sweeper has compacted them. So the sweeper must run between calls,
// or far more keys would be evicted than necessary.
constexpr size_t kSurplusEvictionsMax = 1000;
// In a shard with fewer than kFewKeys keys, every key may be in frequent use. The key to evict is
// then chosen from several shards, which together have at least kCandidates keys.
constexpr size_t kFewKeys = 32;
constexpr size_t kCandidates = 64;

constinit thread_local uint64_t evictions_of_this_thread = 0;

}  // namespace

ExemptKeys::ExemptKeys(absl::Span<const KeyName> names, const DataSet& data) {
  for (const KeyName& key : names) {
    const uint8_t database = data.Physical(key.database);
    const uint64_t hash = data.Hash(database, key.name);
    keys_.push_back({hash, ShardOf(hash, data.shards()), database, key.name});
  }
  std::sort(keys_.begin(), keys_.end());
  keys_.erase(std::unique(keys_.begin(), keys_.end()), keys_.end());
  for (const Key& key : keys_) hashes_.push_back(key.hash);
}

size_t ExemptKeys::EvictableBytes(size_t shard_id, const Shard& shard) const {
  size_t bytes = shard.evictable_bytes();
  for (const Key& key : keys_) {
    if (key.shard_id != shard_id) continue;
    if (const Cell* cell = shard.FindStored(key.hash, key.database, key.name))
      bytes -= shard.EvictableBytes(*cell);
  }
  return bytes;
}

bool MemoryLimit::CanFree(const MemoryNeed& need, const ExemptKeys& exempt) const {
  size_t bytes = 0;
  const auto suffices = [&](auto evictable_in) {
    // Vary the first shard, so that writers do not all contend for the same lock.
    const size_t first = next_shard_;
    bytes = 0;
    for (size_t i = 0; i < data_.shards(); ++i) {
      bytes += evictable_in((first + i) % data_.shards());
      if (data_.used_bytes() + need.growth() <= limit() + bytes) return true;
    }
    return false;
  };
  const auto lock_and_count = [&](size_t shard_id) {
    return data_.Read(shard_id,
                      [&](const Shard& shard) { return exempt.EvictableBytes(shard_id, shard); });
  };
  if (policy_ == Eviction::kNoEviction || !evicts_) return Fits(need);
  if (suffices(lock_and_count)) return true;  // One shard is usually enough.
  // If nothing is evictable, do not lock all shards: each refused write would stall the readers.
  if (bytes == 0) return false;
  // Count again with all shards locked. Other writers may have filled shards after they were
  // counted.
  return data_.ReadMany(data_.AllShards(), [&](auto at) {
    return suffices([&](size_t shard_id) { return exempt.EvictableBytes(shard_id, at(shard_id)); });
  });
}

absl::Status MemoryLimit::Refuse(const MemoryNeed& need) {
  return WithReason(
      Reason::kOutOfMemory,
      absl::ResourceExhaustedError(absl::StrCat(
          "memory is full: the write needs ", need.growth(), " bytes, ", data_.used_bytes(),
          " are in use, max_memory is ", max_memory(), ", and not enough can be evicted",
          policy_ == Eviction::kCacheEntries
              ? ". Only entries of caches are evicted; to evict keys, too, set the option eviction "
                "to another policy, such as s3-fifo"
              : "")));
}

// Writes continue during this call, so the order of the steps matters. A higher limit is set before
// the policy changes, and a lower limit afterwards. Otherwise a write could be refused, or keys
// evicted, under a mix of the old and the new settings.
void MemoryLimit::Set(size_t max_memory, Eviction policy) {
  if (max_memory != 0) data_.BeginMetering();
  const size_t bytes = OrNoLimit(max_memory);
  if (bytes > max_memory_) max_memory_ = bytes;
  data_.SetEviction(policy);
  policy_ = policy;
  AcceptSurplus();
  max_memory_ = bytes;
}

void MemoryLimit::Relax(size_t max_memory, bool evicts) {
  if (!evicts) evicts_ = false;
  AcceptSurplus();
  floor_ = OrNoLimit(max_memory);
  evicts_ = evicts;
}

void MemoryLimit::AcceptSurplus() { accepted_ = data_.used_bytes(); }

bool MemoryLimit::EvictSurplus(MonoTime deadline) {
  size_t accepted = accepted_;
  if (accepted <= target() || data_.is_external_replica()) return true;
  const SystemClock stopwatch;
  size_t misses = 0;
  size_t steps = 0;
  bool late = false;
  while (data_.used_bytes() > target() && misses < data_.shards() && log_.gate_open() &&
         HasCapacity()) {
    late = ++steps > kSurplusEvictionsMax || stopwatch.Mono() >= deadline;
    if (late) break;
    misses = EvictOne(next_shard_++ % data_.shards(), {}) ? 0 : misses + 1;
  }
  // Lower the temporarily raised limit to the memory now in use, unless AcceptSurplus() has set it
  // again meanwhile.
  accepted_.compare_exchange_strong(accepted, std::min(accepted, data_.used_bytes()));
  return !late;  // What cannot be evicted now is left to the housekeeper's next round.
}

absl::Status MemoryLimit::EvictFor(const MemoryNeed& need, absl::Span<const KeyName> keys,
                                   MonoTime deadline) {
  // Never evict for a write that alone exceeds max_memory, even while the limit is raised.
  if (need.after > target() && !Fits(need)) return Refuse(need);
  // steps_max evictions are enough for this write even if all evicted keys are tiny, so the
  // deadline is ignored until then. If more are needed, other writers are taking the memory as fast
  // as it is freed.
  const size_t steps_max = kStepsMin + need.growth() / kBytesPerStep;
  const ExemptKeys exempt(keys, data_);
  bool possible = false;
  size_t shard_id = 0;
  size_t misses = 0;
  for (size_t steps = 0; !Fits(need); ++steps) {
    if (steps > steps_max && clock_.Mono() >= deadline) {
      ++refused_;
      return BackPressureError("other writers take the memory as fast as evictions free it");
    }
    // Keys that FLUSHDB or FLUSHALL has removed may still take memory. Free that memory before
    // refusing the write or evicting a live key.
    if (data_.flushed_cells() > 0) {
      data_.Write(next_shard_++ % data_.shards(), [](Shard& shard) { shard.EraseSomeFlushed(); });
      continue;
    }
    if (!log_.gate_open()) return GateClosedError();
    // Wait out any back-pressure. Like any write, an eviction appends a record and leaves memory to
    // be freed.
    if (!HasCapacity()) {
      if (absl::Status s = Admit(deadline); !s.ok()) return s;
    }
    possible = possible || CanFree(need, exempt);
    // Free the pages of deleted collections before refusing or evicting. CanFree() does not count
    // them.
    if (lazy_free_.FreeSome() || Fits(need)) continue;
    if (!possible || misses == data_.shards()) return Refuse(need);
    // If a shard had nothing to evict, try the following shards in order. ChooseShard() could skip
    // some, because other writers also advance next_shard_.
    shard_id = misses == 0 ? ChooseShard() : (shard_id + 1) % data_.shards();
    misses = EvictOne(shard_id, exempt) ? 0 : misses + 1;
  }
  return absl::OkStatus();
}

absl::Status MemoryLimit::FreeFor(const QueueNeed& need, MonoTime deadline) {
  while (!Fits(need)) {
    if (!log_.gate_open()) return GateClosedError();
    if (absl::Status s = Admit(deadline, /*adds=*/false); !s.ok()) return s;
    if (lazy_free_.FreeSome() || Fits(need)) continue;
    ++refused_;
    if (need.of_tables) {
      return WithReason(
          Reason::kOutOfMemory,
          absl::ResourceExhaustedError(absl::StrCat(
              "the tables are full: they take ", data_.queue_bytes(), " bytes, the write needs ",
              need.growth, ", and a CacheNode allows them a quarter of its max_memory of ",
              max_memory(), "; nothing was applied. Raise max_memory, or shorten the ttl")));
    }
    return WithReason(Reason::kOutOfMemory,
                      absl::ResourceExhaustedError(absl::StrCat(
                          "the queues are full: their jobs take ", data_.queue_bytes(),
                          " bytes, and this write allows them ", need.Share(target()), " of the ",
                          max_memory(), " bytes of max_memory",
                          "; nothing was applied. Run more workers, or remove dead letters")));
  }
  return absl::OkStatus();
}

size_t MemoryLimit::ChooseShard() {
  const size_t first = next_shard_++;
  size_t chosen = first % data_.shards();
  if (!few_keys_) return chosen;
  Shard::Ranking best;
  for (size_t i = 0; i < data_.shards() && best.keys < kCandidates; ++i) {
    const size_t shard_id = (first + i) % data_.shards();
    const Shard::Ranking ranking =
        data_.Read(shard_id, [](const Shard& shard) { return shard.RankVictims(kCandidates); });
    if (ranking.keys > 0 && (best.keys == 0 || ranking.rank > best.rank)) {
      chosen = shard_id;
      best.rank = ranking.rank;
    }
    best.keys += ranking.keys;
  }
  return chosen;
}

bool MemoryLimit::EvictOne(size_t shard_id, const ExemptKeys& exempt) {
  if (lazy_free_.FreeSome()) return true;
  if (!evicts_) return false;
  std::optional<CellCopy> head;
  bool recorded = false;
  bool searching = false;
  const auto evict = [&](Shard& shard) {
    searching = false;
    if (data_.is_external_replica()) return false;
    // Erase flushed keys instead of evicting, so that a flushed key is never chosen as the victim.
    if (shard.flushed_cells() > 0) {
      shard.EraseSomeFlushed();
      return true;
    }
    if (Compactor& compactor = compactors_[shard_id]; compactor.Needed(shard))
      compactor.Step(shard);
    const bool few_keys = shard.evictable_cells() < kFewKeys;
    if (few_keys_ != few_keys) few_keys_ = few_keys;
    const Cell* const victim = shard.VictimExcept(exempt.hashes());
    // The eviction policy pauses a long search for a victim, so that the shard is not locked for
    // too long. The loop below then locks the shard again and resumes the search, unless the shard
    // has no key that may be evicted for this write.
    searching =
        victim == nullptr && shard.searching_victim() && exempt.EvictableBytes(shard_id, shard) > 0;
    if (victim == nullptr) return false;
    if (SpansShards(*victim)) {
      head.emplace(*victim);
      return true;
    }
    RecordView record{.type = RecordType::kDelete,
                      .key = victim->key(),
                      .database = victim->database(),
                      .cause = Cause::kEvicted};
    record.index = log_.Append(record);
    if (record.index == 0) return false;
    recorded = true;
    return data_.MustFinish([&] { return shard.Apply(shard.HashOf(*victim), record); });
  };
  bool freed = false;
  do {
    freed = data_.Write(shard_id, evict);
  } while (searching);
  if (head) recorded = lazy_free_.DeleteHead(*head, Cause::kEvicted);
  if (!recorded) return freed;
  ++evicted_;
  ++evictions_of_this_thread;
  log_.Announce();
  return freed;
}

uint64_t MemoryLimit::EvictionsOfThisThread() { return evictions_of_this_thread; }

}  // namespace vigil::engine
