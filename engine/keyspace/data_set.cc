#include "engine/keyspace/data_set.h"

#include <algorithm>
#include <array>
#include <utility>

namespace vigil::engine {
namespace {

// The number of records that are prefetched together. It is slightly more than the number of cache
// misses that a core can have in flight.
constexpr size_t kGroupSize = 16;

// Returns 0 if kOwnDatabase has no such key.
uint64_t VersionOfOwnKey(const DataSet& data, std::string_view key) {
  const uint64_t hash = data.Hash(kOwnDatabase, key);
  return data.ReadHash(hash, [&](const Shard& shard) -> uint64_t {
    const Cell* const cell = shard.FindStored(hash, kOwnDatabase, key);
    return cell == nullptr ? 0 : cell->version();
  });
}

}  // namespace

bool DataSet::ApplyAll(absl::Span<const EncodedRecord> records) {
  bool found_bases = true;
  for (; !records.empty(); records.remove_prefix(std::min(kGroupSize, records.size()))) {
    const auto group = records.subspan(0, kGroupSize);
    std::array<uint64_t, kGroupSize> hashes;
    for (size_t i = 0; i < group.size(); ++i) {
      hashes[i] = Hash(group[i].record.database, group[i].record.key);
      ReadHash(hashes[i], [&](const Shard& shard) { shard.PrefetchBucket(hashes[i]); });
    }
    for (size_t i = 0; i < group.size(); ++i) {
      ReadHash(hashes[i], [&](const Shard& shard) { shard.PrefetchCell(hashes[i]); });
    }
    for (const EncodedRecord& each : group) found_bases &= Apply(each.record);
  }
  return found_bases;
}

bool DataSet::Apply(const RecordView& record) {
  Effects effects = EffectsOf(record);
  std::vector<CellDraft> large;
  if (record.value.size() >= LargeMemory::kBytesMin) {
    for (const auto& [effect, hash] : effects.with_hashes) large.push_back(Draft(effect));
  }
  return ReadMany(effects.shards.Sorted(), [&](At at) {
    return Commit(*this, at).Apply(effects, record.index, large.empty() ? nullptr : large.data());
  });
}

DataSet::Effects DataSet::EffectsOf(const RecordView& record) const {
  Effects effects;
  ForEachEffect(record, [&](const RecordView& effect) {
    if (!ChangesKey(effect)) return;
    const uint64_t hash = Hash(effect.database, effect.key);
    effects.with_hashes.emplace_back(effect, hash);
    effects.shards.Add(ShardOf(hash, shards_));
    if (effect.database != kOwnDatabase || !ConcernsDatabases(effect.key)) return;
    for (size_t i = 0; i < shards_; ++i) effects.shards.Add(i);
  });
  return effects;
}

bool DataSet::Commit::Apply(const Effects& effects, uint64_t index, CellDraft* large) {
  return data_.MustFinish([&] {
    bool found_bases = true;
    for (auto [effect, hash] : effects.with_hashes) {
      effect.index = index;
      found_bases &= Apply(effect, at_.Find(hash, effect.database, effect.key), large);
      if (large != nullptr) ++large;
    }
    return found_bases;
  });
}

[[gnu::noinline, gnu::cold]] void DataSet::Commit::ApplyToDatabases(const RecordView& own) {
  NoteClear(own);
  if (own.key == kMapKey) at_.array_->map.Set(own.value);
  if (own.key == kExternalReplicaKey)
    data_.external_replica_phase_ = ExternalReplicaPhaseOf(own.value);
  const std::optional<uint8_t> flushed = FlushedBy(own.key);
  for (size_t i = 0; flushed && i < data_.shards_; ++i)
    tally_.Around(at_(i), [&] { at_(i).Flush(*flushed, own.index); });
  // A FlushAll has an effect for each database, but is reported once.
  if (flushed && std::exchange(data_.applied_flush_, own.index) != own.index) {
    uint64_t none = 0;
    data_.unreported_flush_.compare_exchange_strong(none, own.index);
  }
}

void DataSet::Commit::NoteClear(const RecordView& own) {
  if (const std::optional<size_t> bucket = ClearBucketOf(own.key))
    data_.RaiseClearBound(*bucket, own.index);
}

void DataSet::Commit::Restore(const RecordView& entry) {
  if (entry.database == kOwnDatabase) NoteClear(entry);
  const uint64_t hash = data_.Hash(entry.database, entry.key);
  Shard& shard = at_(ShardOf(hash, data_.shards_));
  shard.set_generation(UniqueNumber());
  tally_.Around(shard, [&] {
    shard.Restore(hash, entry.database, entry.key,
                  entry.type == RecordType::kSet ? &entry : nullptr);
  });
}

// Invalidates all shards after a change has failed halfway. kTorn is set and on_tear_ runs first,
// so that a thread that finds an emptied shard also sees the failure.
[[gnu::noinline, gnu::cold]] void DataSet::Tear() {
  absent_ |= kTorn;
  if (on_tear_) on_tear_();
  Array& array = *present_;
  for (size_t i = 0; i < shards_; ++i) array.shards[i].live = false;
  used_ = flushed_ = orphans_ = queue_bytes_ = 0;
}

[[gnu::noinline, gnu::cold]] bool DataSet::EmptyIfTorn(
    const Array& array, GuardedShard& guarded) const ABSL_NO_THREAD_SAFETY_ANALYSIS {
  if (!torn() || &array != present_) return false;
  if (!guarded.emptied) guarded.shard.emplace(options_, pool_);
  guarded.live = false;  // Tear() may not have reached this shard yet.
  return guarded.emptied = true;
}

[[gnu::noinline, gnu::cold]] bool DataSet::EmptyIfTorn(const At& at,
                                                       absl::Span<const size_t> shards) const {
  absl::Cleanup unlock = [&] { at.Unlock(shards); };
  for (const size_t i : shards) {
    if (!EmptyIfTorn(*at.array_, at.array_->shards[i])) return false;
  }
  std::move(unlock).Cancel();
  return true;
}

void DataSet::SetEviction(Eviction policy) {
  const MutexLock no_replace(replace_mu_);
  if (eviction_.exchange(policy) == policy) return;
  for (size_t i = 0; i < shards_; ++i)
    Write(i, [&](Shard& shard) { MustFinish([&] { shard.SetEviction(policy); }); });
}

void DataSet::BeginMetering() {
  const MutexLock no_replace(replace_mu_);
  if (metered_) return;
  ReadMany(AllShards(), [this](auto at) {
    for (size_t i = 0; i < shards_; ++i) {
      used_ += static_cast<int64_t>(at(i).bytes().used());
      queue_bytes_ += static_cast<int64_t>(at(i).recipe_keys().queue_bytes);
    }
    metered_ = true;
  });
}

std::string DataSet::MapBytes() const {
  const size_t any[] = {0};
  return ReadMany(any, [](auto at) { return at.MapBytes(); });
}

uint64_t DataSet::MapVersion() const { return VersionOfOwnKey(*this, kMapKey); }

uint64_t DataSet::LastFlushIndex() const {
  uint64_t last = 0;
  for (uint8_t database = 0; database < kProtectedDatabase; ++database)
    last = std::max(last, VersionOfOwnKey(*this, FlushKey(database)));
  return last;
}

const Cell* DataSet::OwnCellIn(ShardSet& shard_set, std::string_view key) {
  const uint64_t hash = HashKey(kOwnDatabase, key, shard_set.seed());
  return shard_set[ShardOf(hash, shard_set.size())].FindStored(hash, kOwnDatabase, key);
}

std::string DataSet::OwnValueIn(ShardSet& shard_set, std::string_view key) {
  return std::string(StateOf(OwnCellIn(shard_set, key)).value);
}

std::array<uint64_t, kClearBuckets> DataSet::ClearVersionsIn(ShardSet& shard_set) {
  std::array<uint64_t, kClearBuckets> versions;
  for (size_t i = 0; i < kClearBuckets; ++i)
    versions[i] = StateOf(OwnCellIn(shard_set, BucketKey({CacheScope::kCache, i}))).version;
  return versions;
}

}  // namespace vigil::engine
