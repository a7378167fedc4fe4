#include "engine/snapshot/snapshot_loader.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "engine/record/databases.h"
#include "engine/record/hash.h"
#include "engine/record/record.h"

namespace vigil::engine {
namespace {

struct PlacedEntry {
  size_t shard_id;
  uint64_t hash;
  const RecordView* entry;
};

void LoadIntoShard(absl::Span<const PlacedEntry> entries, Shard& shard) {
  constexpr size_t kAhead = 8;  // The prefetch distance, in entries.
  for (size_t i = 0; i < entries.size() + kAhead; ++i) {
    if (i < entries.size()) shard.PrefetchBucket(entries[i].hash);
    if (i >= kAhead) shard.Load(entries[i - kAhead].hash, *entries[i - kAhead].entry);
  }
}

}  // namespace

absl::StatusOr<size_t> SnapshotLoader::Add(std::string_view blob) {
  const auto decoded = DecodeRecords(blob);
  if (!decoded.ok()) return decoded.status();
  std::vector<PlacedEntry> entries;
  entries.reserve(decoded->size());
  for (const auto& [entry, bytes] : *decoded) {
    if (entry.type != RecordType::kSet)
      return absl::DataLossError("the snapshot has a record that is not a key's entry");
    if (entry.index > version_max_) {
      return absl::DataLossError(absl::StrCat("the snapshot knows of record ", entry.index,
                                              ", but ended at ", version_max_));
    }
    const uint64_t hash = HashKey(entry.database, entry.key, shard_set_.seed());
    entries.push_back({ShardOf(hash, shard_set_.size()), hash, &entry});
  }
  if (!std::ranges::is_sorted(entries, {}, &PlacedEntry::shard_id))
    std::ranges::sort(entries, {}, &PlacedEntry::shard_id);
  for (auto begin = entries.begin(); begin != entries.end();) {
    const size_t shard_id = begin->shard_id;
    const auto end =
        std::ranges::upper_bound(begin, entries.end(), shard_id, {}, &PlacedEntry::shard_id);
    MutexLock lock(shard_mutexes_[shard_id]);
    LoadIntoShard({&*begin, static_cast<size_t>(end - begin)}, shard_set_[shard_id]);
    begin = end;
  }
  // An entry that records the flush of a database must be applied to all shards.
  for (const auto& [entry, bytes] : *decoded) {
    if (entry.database != kOwnDatabase) continue;
    const auto flushed = FlushedBy(entry.key);
    for (size_t shard_id = 0; flushed && shard_id < shard_set_.size(); ++shard_id) {
      MutexLock lock(shard_mutexes_[shard_id]);
      shard_set_[shard_id].Flush(*flushed, entry.index);
    }
  }
  return entries.size();
}

}  // namespace vigil::engine
