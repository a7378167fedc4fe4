// A Shard holds the keys of one range of hashes. Each key is stored in a cell (cell.h).
//
// Pure: the content depends only on the effects that were applied. An effect is skipped if its
// index is not above the key's version, or is below the *floor* of its database, which is the index
// of the last flush. A patch is also skipped if it was made for another version. So a log can be
// replayed over a state that already contains some of its records.
//
// Work on many keys (expiry, snapshot, scan) proceeds through the HashTable one segment at a time.
// A segment has a few hundred keys.
//
// Time: reads take the time as an argument. Applying an effect never reads a clock.
// Thread-safety: thread-compatible.
#ifndef VIGIL_ENGINE_KEYSPACE_SHARD_H_
#define VIGIL_ENGINE_KEYSPACE_SHARD_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "engine/keyspace/cache_ledger.h"
#include "engine/keyspace/cell.h"
#include "engine/keyspace/cell_heap.h"
#include "engine/keyspace/digest_scan.h"
#include "engine/keyspace/eviction.h"
#include "engine/keyspace/hash_table.h"
#include "engine/keyspace/key_observer.h"
#include "engine/keyspace/key_watches.h"
#include "engine/keyspace/recipe_keys.h"
#include "engine/memory/page_source.h"
#include "engine/record/databases.h"
#include "engine/record/entry.h"
#include "engine/record/head.h"
#include "engine/record/patch.h"
#include "engine/record/record.h"
#include "engine/stats/shard_bytes.h"

namespace vigil::engine {

struct ShardOptions {
  uint64_t hash_seed = 0;
  Eviction eviction = Eviction::kNoEviction;
  // The allocator for large cells and the log. May be null.
  std::shared_ptr<LargeMemory> large_memory = nullptr;
  KeyObserver* observer = NoObserver::Get();  // outlives the shard
};

// Returns a view of `cell` as a kSet record. The view is valid as long as the cell.
inline RecordView RecordOf(const Cell& cell) {
  return {.type = RecordType::kSet,
          .index = cell.version(),
          .expires_at = cell.expires_at(),
          .key = cell.key(),
          .value = cell.value(),
          .database = cell.database(),
          .value_type = cell.type()};
}

// `cell` is null if there is no such key.
inline KeyState StateOf(const Cell* cell) {
  if (cell == nullptr) return {};
  return {.exists = true,
          .value = cell->value(),
          .version = cell->version(),
          .expires_at = cell->expires_at(),
          .type = cell->type()};
}

inline Entry CopyOf(const Cell& cell) {
  return {std::string(cell.value()), cell.version(), cell.expires_at(), cell.type()};
}

// Returns the collection's id if `cell` is the head of a collection with pages (record/head.h), and
// 0 otherwise.
inline uint64_t CollectionIdOf(const Cell& cell) {
  return cell.type() == ValueType::kString ? 0 : Head::DecodeId(cell.value());
}
inline uint64_t PageBytesOf(const Cell& cell) {
  return cell.type() == ValueType::kString ? 0 : Head::Decode(cell.value()).page_bytes;
}
// Returns true if expiring or evicting `cell` may involve a second shard. This holds for a
// collection with pages, and for the timer that expires the fields of a hash.
inline bool SpansShards(const Cell& cell) {
  return IsPageDatabase(cell.database()) || CollectionIdOf(cell) != 0;
}

// Cells larger than this are pinned, and copied after the shard is unlocked, because copying 16 MB
// takes milliseconds. For smaller cells, pinning is not worth its cost.
inline constexpr size_t kCopiedLockedMax = 16 << 10;

class Shard {
 public:
  struct Database {
    uint64_t floor = 0;  // cells with a version below it have been flushed
    size_t keys = 0;     // The number of keys, including expired keys that are not deleted yet.
    size_t expiring = 0;
  };

  // `pool` must outlive the shard.
  Shard(const ShardOptions& options, PageSource& pool);
  ~Shard();
  Shard(Shard&&) noexcept;
  Shard& operator=(Shard&&) = delete;

  // --- Reading. `hash` must be the HashKey() of the key. The methods return nullptr if there is no
  // such key. A returned cell is valid until the next change. Unlike Find(), FindStored() also
  // returns a key that has expired but is not deleted yet, because snapshots and replicas must
  // still get such a key.
  Cell* Find(uint64_t hash, uint8_t database, std::string_view key, WallTime now) const;
  Cell* FindStored(uint64_t hash, uint8_t database, std::string_view key) const {
    Cell* const cell = table_.Find(hash, database, key);
    return cell == nullptr || IsFlushed(*cell) ? nullptr : cell;
  }
  // The next three methods split FindStored() into steps, so that the cache misses of several keys
  // can overlap. Call PrefetchBucket(), then PrefetchCell(), and then FindStored() with the cell
  // that PrefetchCell() has returned.
  void PrefetchBucket(uint64_t hash) const { table_.PrefetchBucket(hash); }
  Cell* PrefetchCell(uint64_t hash) const { return table_.PrefetchCell(hash); }
  Cell* FindStored(uint64_t hash, uint8_t database, std::string_view key, Cell* likely) const {
    if (likely == nullptr) return nullptr;
    if (!HashTable::IsThere(likely, database, key)) return FindStored(hash, database, key);
    return IsFlushed(*likely) ? nullptr : likely;
  }
  // Tells the eviction policy that `cell` was read.
  void Touch(Cell& cell) {
    if (evictor_ != nullptr) evictor_->Accessed(cell);
  }

  Usage UsageOf(const Cell& cell) const {
    return evictor_ == nullptr ? Usage{} : evictor_->UsageOf(cell);
  }
  KeyWatches& watches() { return watches_; }
  // As long as the generation stays the same, a key never has two values with the same version.
  // DataSet begins a new generation whenever versions may be reused. 0 promises nothing.
  uint64_t generation() const { return generation_; }
  void set_generation(uint64_t generation) { generation_ = generation; }

  // --- Changing.
  // Applies an effect that ChangesKey(), and ignores others. Returns whether anything changed.
  bool Apply(uint64_t hash, const RecordView& effect) {
    return Apply(hash, effect, FindStored(hash, effect.database, effect.key));
  }
  // Like the overload above, but saves the lookup. `found` is the result of FindStored() for the
  // key, and may be null. `draft` is null, or the result of Draft() for the same key and value.
  bool Apply(uint64_t hash, const RecordView& effect, Cell* found, CellDraft* draft = nullptr);
  // Builds the cell for a kSet of a large value before the shard is locked. Returns an empty draft
  // for any other effect.
  static CellDraft Draft(const RecordView& effect,
                         const std::shared_ptr<LargeMemory>& large_memory);
  const ShardOptions& options() const { return options_; }
  PageSource& pool() const { return pool_; }
  // Hints that about `keys` keys will be loaded (see HashTable::Expect).
  void Expect(size_t keys) { table_.Expect(keys); }
  // Inserts an entry of a snapshot, without notifying the observer.
  void Load(uint64_t hash, const RecordView& entry);
  // Replaces the key's cell by `entry`, even if the cell is newer. A null `entry` erases the key.
  void Restore(uint64_t hash, uint8_t database, std::string_view key, const RecordView* entry);
  // Flushes `database`: its keys with a version below `floor` no longer exist.
  void Flush(uint8_t database, uint64_t floor);

  // --- Segment by segment. Each call handles one segment, and advances `cursor` past it. A scan
  // starts at 0 and ends at HashTable::kCursorEnd.
  // Calls visit(cell) for each cell, including expired cells.
  void VisitSome(uint64_t& cursor, absl::FunctionRef<void(const Cell&)> visit) const;
  // Calls expire(cell) for up to `max` expired keys. expire() must apply a delete, or return false
  // to end the visit. It may defer a cell that SpansShards(), and such a cell does not count
  // towards `max`. `cursor` does not advance if the segment may have more expired keys. Returns
  // false if no key had to be checked, because the segment's earliest expiry is still in the
  // future.
  bool VisitExpired(uint64_t& cursor, WallTime now, size_t max,
                    absl::FunctionRef<bool(const Cell&)> expire);
  // Moves cells off sparse pages and shrinks sparse segments. `cursor` stays if the segment has
  // more large cells to move than one call may copy.
  void Compact(uint64_t& cursor);
  void BeginCompaction() {
    heap_.OrderPages();
    table_.BeginCompaction();
  }

  // Erases the flushed cells of the next segment. Repeated calls reach all of them.
  void EraseSomeFlushed();

  // --- Digests (digest_scan.h). BeginDigest() cancels any earlier scan. With a null `sink`, it
  // starts no new scan.
  void BeginDigest(std::shared_ptr<DigestSink> sink);
  void EndDigest(const DigestSink& sink) {
    if (digest_ != nullptr && digest_->IsFor(sink)) digest_.reset();
  }
  enum class DigestProgress { kMore, kDone, kEnded };
  // Passes the cells of the next segment to `sink`. Cells that are slow to hash are pinned in
  // `large` instead, and the caller adds them after unlocking the shard.
  DigestProgress DigestSome(DigestSink& sink, std::vector<CellPin>& large);

  // --- Eviction.
  // Switches the policy. The new policy treats every cell as if it had just been loaded.
  void SetEviction(Eviction policy);
  // Returns the cell to evict next, or nullptr if none was found.
  const Cell* Victim() const {
    // Skip the search if nothing is evictable. A volatile-* policy would scan the whole table.
    return evictable_bytes_ > 0 ? evictor_->Victim(table_) : nullptr;
  }
  // Like Victim(), but never returns a key whose hash is in `exempt`. REQUIRES: `exempt` is sorted.
  const Cell* VictimExcept(absl::Span<const uint64_t> exempt);
  // RankVictims() examines about `keys_max` keys, and returns their highest Evictor::Rank() and the
  // number of candidates. It is used to choose among shards that have few keys.
  struct Ranking {
    double rank = Evictor::kRankMin;
    size_t keys = 0;
  };
  Ranking RankVictims(size_t keys_max) const;
  // The number of cells that the policy Covers().
  size_t evictable_cells() const {
    return options_.eviction == Eviction::kCacheEntries ? keys(kCacheDatabase)
                                                        : cells() - unevictable_;
  }
  // Returns true if Victim() returned nullptr but should be called again (Evictor::searching).
  bool searching_victim() const { return evictor_ != nullptr && evictor_->searching(); }
  // Returns a lower bound of the memory that evicting `cell` frees, or 0 if the policy must keep
  // the cell. evictable_bytes() returns the sum over all cells.
  size_t EvictableBytes(const Cell& cell) const {
    return MayEvict(cell) ? cell.bytes() + PageBytesOf(cell) : 0;
  }
  size_t evictable_bytes() const { return evictable_bytes_; }
  // Sets the time of the eviction policy.
  void SetTick(uint32_t tick) {
    tick_ = tick;
    if (evictor_ != nullptr) evictor_->SetTick(tick);
  }
  // See Evictor::needs_purge() and Purge().
  bool needs_purge() const { return evictor_ != nullptr && evictor_->needs_purge(); }
  void Purge() {
    if (evictor_ != nullptr) evictor_->Purge(table_);
  }

  // The result is indexed by physical database number. Databases beyond its end are empty.
  const std::vector<Database>& databases() const { return databases_; }
  size_t keys(uint8_t database) const {
    return database < databases_.size() ? databases_[database].keys : 0;
  }
  // The cells of all databases, including flushed ones.
  size_t cells() const { return table_.size(); }
  size_t flushed_cells() const { return flushed_; }
  // Returns a counter that increases whenever a write allocates, moves or frees a cell.
  uint64_t moves() const { return moves_; }
  // Identifies the *orphans* by their database and id. An orphan is a deleted collection whose
  // pages are still to be freed (record/head.h). The set includes the orphans of flushed databases.
  using Orphans = std::set<std::pair<uint8_t, uint64_t>>;
  const Orphans& orphans() const { return orphans_; }
  const RecipeKeys& recipe_keys() const { return recipe_keys_; }
  const CacheLedger& caches() const { return caches_; }
  ShardBytes bytes() const;
  size_t large_hole_bytes() const { return heap_.large_hole_bytes(); }
  uint64_t HashOf(const Cell& cell) const;

 private:
  Database& Of(uint8_t database);
  bool IsFlushed(const Cell& cell) const { return flushed_ != 0 && IsBelowFloor(cell); }
  bool IsBelowFloor(const Cell& cell) const {
    return cell.database() < databases_.size() &&
           cell.version() < databases_[cell.database()].floor;
  }
  // In the methods below, `cell` is the key's current cell, even if it was flushed, or null.
  // Store() returns the resulting cell, or nullptr if the effect is stale.
  Cell* Store(uint64_t hash, const RecordView& effect, Cell* cell, bool loaded,
              CellDraft* draft = nullptr);
  Cell* Insert(uint64_t hash, const RecordView& effect, bool loaded, CellDraft* draft);
  Cell* Overwrite(uint64_t hash, Cell& cell, const Cell::Content& content, CellDraft* draft);
  Cell* Relocate(uint64_t hash, Cell& cell, Cell::Content content, CellDraft* draft);
  // Returns the patched cell, or nullptr if the patch was made for another version.
  Cell* ApplyPatch(uint64_t hash, const RecordView& effect, Cell* cell);
  Cell* Resize(uint64_t hash, const RecordView& effect, Patch patch, Cell* cell);
  bool Erase(uint64_t hash, const RecordView& effect, Cell* cell);
  void Remove(uint64_t hash, Cell& cell, bool evicted);
  void Count(const Cell& cell, bool added);
  const Cell* AnyVictimExcept(absl::FunctionRef<bool(const Cell&)> stays) const;
  bool PolicyKnows(const Cell& cell) const {
    return evictor_ != nullptr && Covers(options_.eviction, cell.database());
  }
  bool MayEvict(const Cell& cell) const {
    return PolicyKnows(cell) && (cell.expires() || !IsVolatile(options_.eviction));
  }

  ShardOptions options_;
  CellHeap heap_;
  HashTable table_;
  std::unique_ptr<Evictor> evictor_;
  uint64_t generation_ = 0;
  std::vector<Database> databases_;
  uint64_t newest_ = 0;  // highest version of an application's key
  uint64_t moves_ = 0;
  size_t flushed_ = 0;       // flushed cells that are not erased yet
  uint64_t flushed_at_ = 0;  // The cursor at which EraseSomeFlushed() continues.
  size_t compacted_ = 0;     // How many cells of an unfinished segment Compact() has handled.
  size_t evictable_bytes_ = 0;
  size_t unevictable_ = 0;  // The number of cells in databases that are not IsEvictable().
  Orphans orphans_;
  uint32_t tick_ = 0;  // The current tick, which SetEviction() passes to a new policy.
  KeyWatches watches_;
  std::unique_ptr<DigestScan> digest_;
  RecipeKeys recipe_keys_;
  PageSource& pool_;
  CacheLedger caches_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_KEYSPACE_SHARD_H_
