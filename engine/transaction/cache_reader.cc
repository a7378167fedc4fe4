#include "engine/transaction/cache_reader.h"

#include <algorithm>

#include "engine/keyspace/data_set.h"

namespace vigil::engine {
namespace {

enum class WantedPart { kNothing, kHeader, kHeaderAndValue };

// Returns why `shard` has no entry for `key`, or kCommand if it does not know.
Cause CauseOfAbsence(const Shard& shard, uint64_t hash, std::string_view key, WallTime now) {
  const Cell* const cell = shard.FindStored(hash, kCacheDatabase, key);
  if (cell == nullptr) return shard.caches().CauseOfDelete(hash);
  return cell->ExpiredAt(now) ? Cause::kExpired : Cause::kCommand;
}

absl::Duration TimeLeftUntil(WallTime end, WallTime now) {
  if (end == CacheEntry::kNever) return absl::InfiniteDuration();
  return absl::Milliseconds(end.ms) - absl::Milliseconds(now.ms);
}

}  // namespace

// Returns true if `key` has an entry that was not invalidated, and that the caller wants.
// choose(cell, entry, id) is called under the shard's lock, and returns a WantedPart.
template <typename Choose>
bool CacheReader::Read(std::string_view key, uint64_t cache, WallTime now, std::string& value,
                       Choose choose) const {
  uint64_t load_index = 0;
  Tags tags;
  CellPin large;
  std::string_view large_value;  // copied after the lock is released
  bool may_be_cleared = false;
  bool is_final = false;  // True if nothing remains to be done after the lock is released.
  const uint64_t hash = data_.Hash(kCacheDatabase, key);
  const bool found = data_.ReadHash(hash, [&](Shard& shard) {
    Cell* const cell = shard.Find(hash, kCacheDatabase, key, now);
    CacheEntryView entry;
    if (cell == nullptr || !entry.Decode(StateOf(cell))) return false;
    const WantedPart wanted = choose(*cell, entry, ValueId{shard.generation(), cell->version()});
    if (wanted == WantedPart::kNothing) return false;
    shard.Touch(*cell);
    load_index = entry.load_index;
    for (size_t i = 0; i < entry.tag_count; ++i) tags.emplace_back(entry.tag(i));
    may_be_cleared = data_.LastClearBound(cache) > load_index;
    is_final = !may_be_cleared && entry.tag_count == 0;
    if (wanted == WantedPart::kHeader) return true;
    if (entry.value.size() <= kCopiedLockedMax) {
      value = std::string(entry.value);
    } else {
      is_final = false;
      large = CellPin(*cell);
      large_value = entry.value;
    }
    return true;
  });
  if (!found || is_final) return found;
  if (may_be_cleared && Mark({CacheScope::kCache, cache}) > load_index) return false;
  if (MarkOfTags({tags.data(), tags.size()}) > load_index) return false;
  if (large.get() != nullptr) value = large_value;
  return true;
}

std::optional<CacheEntry> CacheReader::Find(std::string_view key, uint64_t cache,
                                            WallTime now) const {
  CacheEntry entry;
  const auto choose = [&](const Cell& cell, const CacheEntryView&, ValueId id) {
    entry.DecodeHeader(StateOf(&cell));
    entry.id = id;
    return WantedPart::kHeaderAndValue;
  };
  if (!Read(key, cache, now, entry.value, choose)) return std::nullopt;
  return entry;
}

// Everything except the lookups of invalidations (Mark) is inlined here, because function calls
// would take a fifth of the time of a cache hit.
[[gnu::flatten]] ValueId CacheReader::FindFresh(std::string_view key, const CacheId& cache,
                                                WallTime now, ValueId known,
                                                std::string& value) const {
  ValueId found;
  const auto choose = [&](const Cell&, const CacheEntryView& entry, ValueId id) {
    if (entry.kind != CacheEntry::Kind::kValue || entry.version != cache.version ||
        entry.fresh_until <= now)
      return WantedPart::kNothing;
    found = id;
    return id == known ? WantedPart::kHeader : WantedPart::kHeaderAndValue;
  };
  return Read(key, cache.hash, now, value, choose) ? found : ValueId{};
}

ValueId CacheReader::FindValue(std::string_view key, uint64_t cache, WallTime now, ValueId known,
                               std::string& value) const {
  ValueId found;
  const auto choose = [&](const Cell&, const CacheEntryView&, ValueId id) {
    found = id;
    return id == known ? WantedPart::kHeader : WantedPart::kHeaderAndValue;
  };
  return Read(key, cache, now, value, choose) ? found : ValueId{};
}

CacheReader::Header CacheReader::FindHeader(std::string_view key, WallTime now) const {
  Header found;
  const auto choose = [&](const Cell&, const CacheEntryView& entry, ValueId id) {
    found.id = id;
    found.kind = entry.kind;
    found.version = entry.version;
    found.load_index = entry.load_index;
    found.fresh_until = entry.fresh_until;
    for (size_t i = 0; i < entry.tag_count; ++i) found.tags.emplace_back(entry.tag(i));
    return WantedPart::kNothing;
  };
  std::string no_value;
  Read(key, /*cache=*/0, now, no_value, choose);
  return found;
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

bool CacheReader::HasExpired(std::string_view key, WallTime now) const {
  const uint64_t hash = data_.Hash(kCacheDatabase, key);
  return data_.ReadHash(hash, [&](const Shard& shard) {
    return CauseOfAbsence(shard, hash, key, now) == Cause::kExpired;
  });
}

CacheReport CacheReader::Inspect(std::string_view key, WallTime now,
                                 absl::FunctionRef<RecordAge(uint64_t)> age_of) const {
  using State = CacheReport::State;
  CacheEntry entry;
  CellPin large;
  std::string_view large_value;  // copied after the lock is released
  const uint64_t hash = data_.Hash(kCacheDatabase, key);
  const std::optional<Cause> absence =
      data_.ReadHash(hash, [&](const Shard& shard) -> std::optional<Cause> {
        const Cell* const cell = shard.Find(hash, kCacheDatabase, key, now);
        const std::optional<std::string_view> value = entry.DecodeHeader(StateOf(cell));
        if (!value) return CauseOfAbsence(shard, hash, key, now);
        entry.id.version = cell->version();
        if (IsLarge(*cell)) {
          large = CellPin(*cell);
          large_value = *value;
        } else {
          entry.value = *value;
        }
        return std::nullopt;
      });
  if (absence == Cause::kExpired) return {State::kExpired};
  if (absence == Cause::kEvicted) return {State::kEvicted};
  if (absence) {
    const MarkId mark = MarkId::Of(key);
    if (Mark(mark) == 0 || IsMergedAfter(mark, 0)) return {State::kUnknown};
    return {.state = State::kInvalidated, .invalidated = age_of(Mark(mark))};
  }

  CacheReport report{.state = entry.kind == CacheEntry::Kind::kValue      ? State::kValue
                              : entry.kind == CacheEntry::Kind::kNotFound ? State::kNotFound
                                                                          : State::kTombstone,
                     .written = age_of(entry.id.version),
                     .version = entry.version,
                     .fresh_for = TimeLeftUntil(entry.fresh_until, now),
                     .expires_in = TimeLeftUntil(entry.expires_at, now),
                     .tags = entry.tags,
                     .value = large.get() ? std::string(large_value) : std::move(entry.value)};
  const auto check = [&](const MarkId& mark, State state) {
    const uint64_t index = Mark(mark);
    if (index <= entry.load_index || report.invalidated) return;
    report.state = state;
    if (state != State::kTagMarksMerged) report.invalidated = age_of(index);
  };
  check(MarkId::Of(CacheKeyOf(CacheNameIn(key), CacheScope::kCache)), State::kCleared);
  for (const uint64_t tag : entry.tags) {
    const MarkId mark{CacheScope::kTag, tag};
    check(mark,
          IsMergedAfter(mark, entry.load_index) ? State::kTagMarksMerged : State::kTagInvalidated);
  }
  return report;
}

}  // namespace vigil::engine
