#include "engine/keyspace/data_set.h"

#include <algorithm>
#include <array>

namespace vigil::engine {
namespace {

// A few more than the cache misses that a core can wait for at once.
constexpr size_t kGroupSize = 16;

}  // namespace

bool DataSet::ApplyAll(absl::Span<const EncodedRecord> records) {
  bool found_bases = true;
  for (; !records.empty();
       records.remove_prefix(std::min(kGroupSize, records.size()))) {
    const auto group = records.subspan(0, kGroupSize);
    std::array<uint64_t, kGroupSize> hashes;
    for (size_t i = 0; i < group.size(); ++i) {
      hashes[i] = Hash(group[i].record.database, group[i].record.key);
      ReadHash(hashes[i],
               [&](const Shard& shard) { shard.PrefetchBucket(hashes[i]); });
    }
    for (size_t i = 0; i < group.size(); ++i) {
      ReadHash(hashes[i],
               [&](const Shard& shard) { shard.PrefetchCell(hashes[i]); });
    }
    for (const EncodedRecord& each : group) found_bases &= Apply(each.record);
  }
  return found_bases;
}

bool DataSet::Apply(const RecordView& record) {
  if (record.type != RecordType::kBatch && record.database != kOwnDatabase) {
    const uint64_t hash = Hash(record.database, record.key);
    CellDraft draft = Draft(record);
    return WriteHash(hash, [&](Shard& shard) {
      return shard.Apply(hash, record, /*found=*/nullptr, &draft) ||
             record.type != RecordType::kPatch;
    });
  }
  const std::vector<size_t> shards = ShardsOf(record);
  return WriteMany(shards, [&](auto at) { return ApplyLocked(record, at); });
}

void DataSet::ApplyHeld(const RecordView& record, absl::Span<const size_t> held,
                        At at) {
  if (record.type != RecordType::kBatch) {
    const uint64_t hash = Hash(record.database, record.key);
    Shard& shard = at(ShardOf(hash, shards_));
    const Written after(*this, [&] { return SumsOf(shard); });
    shard.Apply(hash, record);
    return;
  }
  std::vector<size_t> changed;
  if (held.size() > 1) held = changed = ShardsOf(record);
  const Written after(*this, [&] { return SumsOf(at, held); });
  ApplyLocked(record, at);
}

DataSet::Sums DataSet::SumsOf(const At& at,
                              absl::Span<const size_t> shards) const {
  Sums all;
  for (const size_t i : shards) {
    const Sums one = SumsOf(at(i));
    all.bytes += one.bytes;
    all.flushed += one.flushed;
    all.orphans += one.orphans;
  }
  return all;
}

std::vector<size_t> DataSet::ShardsOf(const RecordView& record) const {
  std::vector<size_t> shards;
  bool all = false;
  ForEachEffect(record, [&](const RecordView& effect) {
    if (!ChangesKey(effect)) return;
    shards.push_back(ShardOf(Hash(effect.database, effect.key), shards_));
    // A flush concerns every shard. The mapping may only change with all shards
    // locked.
    all = all ||
          (effect.database == kOwnDatabase && ConcernsDatabases(effect.key));
  });
  if (all) return AllShards();
  std::sort(shards.begin(), shards.end());
  shards.erase(std::unique(shards.begin(), shards.end()), shards.end());
  return shards;
}

void DataSet::SetEviction(Eviction policy) {
  const MutexLock no_replace(replace_mu_);
  if (eviction_.exchange(policy) == policy) return;
  for (size_t i = 0; i < shards_; ++i)
    Write(i, [&](Shard& shard) { shard.SetEviction(policy); });
}

void DataSet::BeginMetering() {
  const MutexLock no_replace(replace_mu_);
  if (metered_) return;
  ReadMany(AllShards(), [this](auto at) {
    for (size_t i = 0; i < shards_; ++i)
      used_ += static_cast<int64_t>(at(i).bytes().used());
    metered_ = true;
  });
}

std::string DataSet::MapBytes() const {
  const size_t any[] = {0};
  return ReadMany(any, [](auto at) { return at.MapBytes(); });
}

uint64_t DataSet::MapVersion() const {
  const uint64_t hash = Hash(kOwnDatabase, kMapKey);
  return ReadHash(hash, [&](const Shard& shard) -> uint64_t {
    const Cell* const map = shard.FindStored(hash, kOwnDatabase, kMapKey);
    return map == nullptr ? 0 : map->version();
  });
}

std::string DataSet::OwnValueIn(ShardSet& shard_set, std::string_view key) {
  const uint64_t hash = HashKey(kOwnDatabase, key, shard_set.seed());
  const Cell* const cell =
      shard_set[ShardOf(hash, shard_set.size())].FindStored(hash, kOwnDatabase,
                                                            key);
  return cell == nullptr ? std::string() : std::string(cell->value());
}

}  // namespace vigil::engine
