#include "engine/transaction/cache_reader.h"

#include <algorithm>

#include "engine/keyspace/data_set.h"

namespace vigil::engine {

// Everything except the lookups of invalidations (Mark) is inlined here, because function calls
// would take a fifth of the time of a cache hit.
[[gnu::flatten]] std::optional<CacheEntry> CacheReader::Find(std::string_view key, uint64_t cache,
                                                             WallTime now) const {
  std::optional<CacheEntry> entry;
  CellPin large;
  std::string_view large_value;  // copied after the lock is released
  bool may_be_cleared = false;
  const uint64_t hash = data_.Hash(kCacheDatabase, key);
  const bool found = data_.ReadHash(hash, [&](Shard& shard) {
    Cell* const cell = shard.Find(hash, kCacheDatabase, key, now);
    if (cell == nullptr) return false;
    const auto value = entry.emplace().DecodeHeader(StateOf(cell));
    if (!value) return false;
    shard.Touch(*cell);
    may_be_cleared = data_.LastClearBound(cache) > entry->load_index;
    if (value->size() <= kCopiedLockedMax) {
      entry->value = std::string(*value);
    } else {
      large = CellPin(*cell);
      large_value = *value;
    }
    return true;
  });
  if (!found || (may_be_cleared && Mark({CacheScope::kCache, cache}) > entry->load_index) ||
      MarkOfTags(entry->tags) > entry->load_index) {
    entry.reset();
  } else if (large.get() != nullptr) {
    entry->value = large_value;
  }
  return entry;
}

[[gnu::noinline]] uint64_t CacheReader::Mark(const MarkId& mark) const {
  const BucketKey key(mark);
  const uint64_t hash = data_.Hash(kOwnDatabase, key);
  return data_.ReadHash(hash, [&](const Shard& shard) {
    // Check for an unloaded data set under the shard's lock. Otherwise the shard could be replaced
    // by an empty one after the check, and an invalidation would be missed.
    if (data_.unloaded()) return kUnknownMark;
    const KeyState bucket = StateOf(shard.FindStored(hash, kOwnDatabase, key));
    return LookUpMark(bucket, mark, [&](std::string_view overflow) {
      return StateOf(shard.FindStored(data_.Hash(kOwnDatabase, overflow), kOwnDatabase, overflow));
    });
  });
}

uint64_t CacheReader::MarkOfTags(absl::Span<const uint64_t> tags) const {
  uint64_t last = 0;
  for (const uint64_t tag : tags) last = std::max(last, Mark({CacheScope::kTag, tag}));
  return last;
}

std::optional<CacheEntry> CacheReader::FindHeader(std::string_view key, WallTime now) const {
  const uint64_t hash = data_.Hash(kCacheDatabase, key);
  CacheEntry entry;
  const bool found = data_.ReadHash(hash, [&](Shard& shard) {
    return entry.DecodeHeader(StateOf(shard.Find(hash, kCacheDatabase, key, now))).has_value();
  });
  if (!found) return std::nullopt;
  return entry;
}

bool CacheReader::IsMergedAfter(const MarkId& mark, uint64_t index) const {
  const uint64_t last = Mark(mark);
  if (last <= index) return false;
  const BucketKey key(mark);
  const uint64_t hash = data_.Hash(kOwnDatabase, key);
  return data_.ReadHash(hash, [&](const Shard& shard) {
    KeyState bucket = StateOf(shard.FindStored(hash, kOwnDatabase, key));
    if (const uint8_t count = OverflowBucketsOf(bucket); count != 0) {
      const BucketKey overflow(mark, count);
      bucket =
          StateOf(shard.FindStored(data_.Hash(kOwnDatabase, overflow), kOwnDatabase, overflow));
    }
    // The complement belongs to another bucket, so its mark in this one is the floor.
    return FindMark(bucket, ~mark.hash) >= last;
  });
}

}  // namespace vigil::engine
