#include "engine/transaction/scanner.h"

#include <utility>
#include <vector>

#include "engine/base/random.h"
#include "engine/keyspace/data_set.h"

namespace vigil::engine {
namespace {

// A cursor is a shard number shifted left by kShardShift, plus a location within that shard.
constexpr int kShardShift = 48;
// The highest allowed value of max_key_bytes, and so a bound on the size of any stored key.
constexpr size_t kStoredKeyBytesMax = 64 << 10;

// Holds copies of the keys of one hash table segment, for use after the shard is unlocked.
class SegmentKeys {
 public:
  void Add(const Cell& cell) {
    if (cell.key().size() > CellSizes::kBytesMax) {
      long_.emplace_back(cell);
    } else {
      copied_.append(cell.key());
      ends_.push_back(copied_.size());
    }
  }
  // Calls use(key) for each key, and then clears the keys.
  template <typename Use>
  void Drain(Use use) {
    size_t begin = 0;
    for (const size_t end : ends_) {
      use(std::string_view(copied_).substr(begin, end - begin));
      begin = end;
    }
    for (const CellPin& pin : long_) use(pin.get()->key());
    copied_.clear();
    ends_.clear();
    long_.clear();
  }

 private:
  std::string copied_;
  std::vector<size_t> ends_;
  std::vector<CellPin> long_;
};

// Visits one segment. Returns the cursor of the next segment, or 0 after the last one. `Data`, here
// and below, is DataSet or LockedShards. REQUIRES: the cursor's shard exists.
template <typename Data, typename Visit>
uint64_t VisitAt(const Data& data, uint64_t cursor, Visit visit) {
  const size_t shard_id = cursor >> kShardShift;
  uint64_t table_cursor = cursor & (HashTable::kCursorEnd - 1);
  data.Read(shard_id, [&](const Shard& shard) { shard.VisitSome(table_cursor, visit); });
  if (table_cursor < HashTable::kCursorEnd) return uint64_t{shard_id} << kShardShift | table_cursor;
  return shard_id + 1 < data.shards() ? uint64_t{shard_id + 1} << kShardShift : 0;
}

// Returns a random key of one shard: it begins at a random segment and stops at the first one with
// a key of this database.
template <typename Data>
std::optional<std::string> RandomKeyIn(const Data& data, size_t shard_id, uint8_t physical,
                                       WallTime now, Random& random) {
  const uint64_t middle = random.Uniform(HashTable::kCursorEnd);
  std::string chosen;
  uint64_t seen = 0;
  const auto choose = [&](const Cell& cell) {
    if (cell.database() != physical || cell.ExpiredAt(now)) return;
    // Reservoir sampling: each of n keys is chosen with probability 1/n.
    if (random.Uniform(++seen) == 0) chosen = cell.key();
  };
  for (const auto& [from, to] :
       {std::pair(middle, HashTable::kCursorEnd), std::pair(uint64_t{0}, middle)}) {
    for (uint64_t table_cursor = from; table_cursor < to;) {
      data.Read(shard_id, [&](const Shard& shard) { shard.VisitSome(table_cursor, choose); });
      if (seen > 0) return chosen;
    }
  }
  return std::nullopt;
}

template <typename Data>
ScanPage ScanOf(const Data& data, const ScanOptions& options, uint8_t physical, WallTime now) {
  // The maximum number of segments without a key of this database that one call visits. Each takes
  // up to some microseconds if it is full of other entries.
  constexpr int kEmptyMax = 128;
  ScanPage page{.cursor = options.cursor};
  // Moves the cursor past shards without a key of this database. Returns false if no shard is left.
  const auto skip_shards = [&] {
    const auto count = [&](const Shard& shard) { return shard.keys(physical); };
    for (uint64_t id = page.cursor >> kShardShift; id < data.shards();
         page.cursor = ++id << kShardShift) {
      if (data.Read(id, count) > 0) return true;
    }
    page.cursor = 0;
    return false;
  };
  KeyPattern pattern(options);
  SegmentKeys keys;
  size_t seen = 0;
  int empty = 0;
  while (skip_shards() && (seen == 0 || seen < options.count) && empty < kEmptyMax) {
    const size_t before = seen;
    page.cursor = VisitAt(data, page.cursor, [&](const Cell& cell) {
      if (cell.database() != physical) return;
      ++seen;
      if (!cell.ExpiredAt(now) && options.type.value_or(cell.type()) == cell.type()) keys.Add(cell);
    });
    // Match outside the lock, because the caller's pattern may be slow.
    keys.Drain([&](std::string_view key) {
      if (pattern.Matches(key)) page.keys.emplace_back(key);
    });
    if (seen == before) ++empty;
    if (page.cursor == 0) break;
  }
  return page;
}

template <typename Data>
std::optional<std::string> RandomKeyOf(const Data& data, uint8_t physical, WallTime now) {
  std::vector<uint64_t> keys(data.shards());
  uint64_t all = 0;
  for (size_t shard_id = 0; shard_id < keys.size(); ++shard_id) {
    all += keys[shard_id] =
        data.Read(shard_id, [&](const Shard& shard) { return shard.keys(physical); });
  }
  if (all == 0) return std::nullopt;
  Random random(RandomFromSystem());
  size_t first = 0;
  for (uint64_t drawn = random.Uniform(all); drawn >= keys[first]; ++first) drawn -= keys[first];
  // Try the next shard if all keys of this one have expired, or were deleted meanwhile.
  for (size_t i = 0; i < keys.size(); ++i) {
    const size_t shard_id = (first + i) % keys.size();
    if (keys[shard_id] == 0) continue;
    if (auto key = RandomKeyIn(data, shard_id, physical, now, random)) return key;
  }
  return std::nullopt;
}

}  // namespace

KeyPattern::KeyPattern(const ScanOptions& options) : prefix_(options.prefix) {
  if (!options.pattern.empty()) glob_.emplace(options.pattern, kStoredKeyBytesMax);
}

ScanPage ScanLocked(const LockedShards& shards, const ScanOptions& options, uint8_t physical,
                    WallTime now) {
  return ScanOf(shards, options, physical, now);
}

std::optional<std::string> RandomKeyLocked(const LockedShards& shards, uint8_t physical,
                                           WallTime now) {
  return RandomKeyOf(shards, physical, now);
}

ScanPage Scanner::Scan(const ScanOptions& options) const {
  const OperationTimer timer(stats_, clock_, OperationKind::kScan,
                             static_cast<uint8_t>(options.database), {});
  return ScanOf(data_, options, data_.Physical(options.database), clock_.Wall());
}

uint64_t Scanner::ScanStored(const ScanOptions& options, Visitor visit) const {
  ScanPage page = ScanOf(data_, options, data_.Physical(options.database), /*now=*/{});
  for (std::string& key : page.keys) {
    EntryView entry;
    std::string copy;
    CellPin large;
    const auto read = [&](Shard& shard, auto at) {
      const Cell* const cell = shard.FindStored(at.hash, at.database, key);
      if (cell == nullptr) return false;
      entry = {cell->value(), cell->version(), cell->expires_at(), cell->type()};
      if (IsLarge(*cell)) {
        large = CellPin(*cell);
      } else {
        entry.value = copy.assign(entry.value);
      }
      return true;
    };
    if (data_.ReadKey(options.database, key, read)) visit(std::move(key), entry);
  }
  return page.cursor;
}

std::optional<std::string> Scanner::RandomKey(int database) const {
  const OperationTimer timer(stats_, clock_, OperationKind::kRandomKey,
                             static_cast<uint8_t>(database), {});
  return RandomKeyOf(data_, data_.Physical(database), clock_.Wall());
}

// Locks all shards at once. Otherwise a key that a batch renames could be counted twice, or not at
// all.
uint64_t Scanner::KeyCount(int database) const {
  const std::vector<size_t> shards = data_.AllShards();
  return data_.ReadMany(shards, [&](auto at) {
    const uint8_t physical = at.Physical(database);
    uint64_t keys = 0;
    for (const size_t shard_id : shards) keys += at(shard_id).keys(physical);
    return keys;
  });
}

void Scanner::ForEach(absl::FunctionRef<void(std::string_view, const Entry&)> visit,
                      int database) const {
  const uint8_t physical = data_.Physical(database);
  const WallTime now = clock_.Wall();
  std::vector<std::pair<std::string, Entry>> copies;
  std::vector<CellPin> large;
  const auto keep = [&](const Cell& cell) {
    if (cell.database() != physical || cell.ExpiredAt(now)) return;
    if (IsLarge(cell)) {
      large.emplace_back(cell);
    } else {
      copies.emplace_back(cell.key(), CopyOf(cell));
    }
  };
  for (size_t shard_id = 0; shard_id < data_.shards(); ++shard_id) {
    for (uint64_t at = 0; at < HashTable::kCursorEnd;) {
      data_.ReadLowPriority(shard_id, [&](const Shard& shard) { shard.VisitSome(at, keep); });
      for (const auto& [key, entry] : std::exchange(copies, {})) visit(key, entry);
      for (CellPin& pin : std::exchange(large, {})) {
        const CellPin freed_afterwards = std::move(pin);
        visit(freed_afterwards.get()->key(), CopyOf(*freed_afterwards.get()));
      }
    }
  }
}

}  // namespace vigil::engine
