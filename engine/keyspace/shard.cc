#include "engine/keyspace/shard.h"

#include <algorithm>
#include <cstring>

#include "absl/cleanup/cleanup.h"
#include "absl/container/inlined_vector.h"
#include "engine/base/small_vector.h"
#include "engine/record/hash.h"
#include "engine/record/patch.h"

namespace vigil::engine {
namespace {

// How often VictimExcept() asks the policy again after it has chosen an exempt key.
constexpr int kRejectedMax = 16;
// How many bytes of large cells one call of Compact() copies. This takes tens of microseconds.
constexpr size_t kMovedBytesMax = 128 << 10;

Cell::Content ContentOf(const RecordView& effect) {
  return {.database = effect.database,
          .key = effect.key,
          .value = effect.value,
          .version = effect.index,
          .expires_at = effect.expires_at,
          .type = effect.value_type};
}

bool MayOverwriteInPlace(const Cell& cell, const Cell::Content& content) {
  if (cell.type() != content.type || cell.expires() != (content.expires_at != WallTime{}))
    return false;
  if (cell.value().size() != content.value_bytes()) {
    const size_t before = RoomFor(content.database, cell.bytes());
    const size_t after = RoomFor(content.database, Cell::BytesFor(content));
    // A small cell may change its size in place if it needs the same allocation size as before.
    return cell.HasLayoutOf(content) && !IsLarge(cell) &&
           (before == after ||
            (!cell.overflow() && CellSizes::ClassOf(before) == CellSizes::ClassOf(after)));
  }
  // The size is unchanged, so a small cell can be reused. A large cell is reused only if `content`
  // points to the cell's own value, as when just the expiry changes, and no reader has pinned the
  // cell. A new large value gets a new cell, which the writer may have built before locking the
  // shard.
  return !IsLarge(cell) || (content.value.data() == cell.value().data() && !IsPinned(cell));
}

}  // namespace

Shard::Shard(const ShardOptions& options, PageSource& pool)
    : options_(options),
      heap_(pool, options.large_memory),
      table_(options.hash_seed, pool),
      evictor_(MakeEvictor(options.eviction, options.hash_seed, pool)),
      pool_(pool) {}

Shard::Shard(Shard&&) noexcept = default;

Shard::~Shard() {
  // Free only the cells outside the slab. The slab frees the others with its pages.
  if (!heap_.has_large()) return;
  for (uint64_t at = 0; at < HashTable::kCursorEnd;) {
    table_.Step(at).Update([this](Cell* cell) {
      if (!IsInSlab(*cell)) heap_.Free(cell);
      return cell;
    });
  }
}

uint64_t Shard::HashOf(const Cell& cell) const {
  return HashKey(cell.database(), cell.key(), options_.hash_seed);
}

// --- Reading

Cell* Shard::Find(uint64_t hash, uint8_t database, std::string_view key, WallTime now) const {
  Cell* const cell = FindStored(hash, database, key);
  return cell == nullptr || cell->ExpiredAt(now) ? nullptr : cell;
}

// --- Changing

Shard::Database& Shard::Of(uint8_t database) {
  if (database >= databases_.size()) databases_.resize(database + 1u);
  return databases_[database];
}

void Shard::Count(const Cell& cell, bool added) {
  const size_t one = added ? 1 : size_t(-1);
  ++moves_;
  evictable_bytes_ += one * EvictableBytes(cell);
  if (!IsEvictable(cell.database())) {
    unevictable_ += one;
    if (PageDatabaseOf(cell.database()) == PageDatabaseOf(kProtectedDatabase))
      recipe_keys_.Count(cell, added);
    if (cell.database() == kOwnDatabase && Intent::IsKey(cell.key()))
      recipe_keys_.CountIntent(cell.key(), added);
  }
  if (cell.database() == kCacheDatabase) caches_.Count(cell, added);
  if (IsPageDatabase(cell.database()) && !cell.expires()) {
    const std::pair orphan(cell.database(), IdOfPageZero(cell.key()));
    if (orphan.second != 0 && added) orphans_.insert(orphan);
    if (orphan.second != 0 && !added) orphans_.erase(orphan);
  }
  if (IsBelowFloor(cell)) {
    flushed_ += one;
    return;
  }
  Database& database = Of(cell.database());
  database.keys += one;
  if (cell.expires()) database.expiring += one;
}

CellDraft Shard::Draft(const RecordView& effect, const std::shared_ptr<LargeMemory>& large_memory) {
  if (effect.type != RecordType::kSet) return {};
  return CellDraft(ContentOf(effect), large_memory);
}

[[gnu::flatten]] bool Shard::Apply(uint64_t hash, const RecordView& effect, Cell* found,
                                   CellDraft* draft) {
  if (!ChangesKey(effect)) return false;
  watches_.OnChange(hash, effect.cause == Cause::kCommand);
  options_.observer->OnChange(effect.database, effect.key, effect.cause == Cause::kCommand);
  if (found == nullptr) {
    if (effect.database < databases_.size() && effect.type == RecordType::kSet &&
        effect.index < databases_[effect.database].floor)
      return false;
    if (flushed_ != 0) found = table_.Find(hash, effect.database, effect.key);
  }
  if (digest_ != nullptr) [[unlikely]]
    digest_->BeforeChange(hash, found, effect.index);
  if (effect.type == RecordType::kDelete) return Erase(hash, effect, found);
  if (effect.type == RecordType::kPatch) return ApplyPatch(hash, effect, found) != nullptr;
  return Store(hash, effect, found, /*loaded=*/false, draft) != nullptr;
}

Cell* Shard::ApplyPatch(uint64_t hash, const RecordView& effect, Cell* cell) {
  Patch patch(effect.value);
  if (cell == nullptr || IsFlushed(*cell) || cell->version() != patch.base() ||
      effect.index <= patch.base()) {
    return nullptr;
  }
  newest_ = std::max(newest_, effect.index);
  if (cell->expires_at() != effect.expires_at || cell->type() != effect.value_type ||
      (IsLarge(*cell) && IsPinned(*cell)))
    return Resize(hash, effect, patch, cell);
  // Update evictable_bytes_ around the edit. A collection's value stores the total size of its
  // pages, which the edit may change.
  evictable_bytes_ -= EvictableBytes(*cell);
  patch.TakeOverwrites(cell->mutable_value(), cell->value().size());
  evictable_bytes_ += EvictableBytes(*cell);
  if (!patch.edits().empty()) return Resize(hash, effect, patch, cell);
  cell->SetVersion(effect.database, effect.index);
  if (PolicyKnows(*cell)) Touch(*cell);
  return cell;
}

[[gnu::noinline, gnu::flatten]] Cell* Shard::Resize(uint64_t hash, const RecordView& effect,
                                                    Patch patch, Cell* cell) {
  Cell::Content content = ContentOf(effect);
  content.value = cell->value();
  bool shrinks = false;
  SmallVector<Patch::Edit, 8> edits;
  patch.ForEachEdit([&](const Patch::Edit& edit) {
    edits.emplace_back(edit);
    shrinks |= edit.removed > edit.bytes.size();
    content.zeros = edit.SizeAfter(content.value_bytes()) - content.value.size();
  });
  if (shrinks) {
    SmallBuffer<CellSizes::kBytesMax> value(content.value);
    for (const Patch::Edit& edit : edits) edit.ApplyTo(value);
    content.value = value.view();
    content.zeros = 0;
    return Overwrite(hash, *cell, content, /*draft=*/nullptr);
  }
  // The value does not shrink. Grow the cell to its final size, and then apply the edits in place.
  size_t size = content.value.size();
  cell = Overwrite(hash, *cell, content, /*draft=*/nullptr);
  evictable_bytes_ -= EvictableBytes(*cell);
  char* const value = cell->mutable_value();
  for (const Patch::Edit& edit : edits) {
    const size_t behind = edit.BytesBehind(size);
    const size_t end = edit.offset + edit.bytes.size();
    if (end + behind != size) std::memmove(value + end, value + size - behind, behind);
    CopyBytes(edit.bytes, value + edit.offset);
    size = end + behind;
  }
  evictable_bytes_ += EvictableBytes(*cell);
  return cell;
}

void Shard::Load(uint64_t hash, const RecordView& entry) {
  if (entry.index < Of(entry.database).floor) return;
  Store(hash, entry, table_.Find(hash, entry.database, entry.key),
        /*loaded=*/true);
}

void Shard::Restore(uint64_t hash, uint8_t database, std::string_view key,
                    const RecordView* entry) {
  watches_.OnChange(hash, /*by_command=*/true);  // A restored key may have been missing.
  options_.observer->OnChange(database, key, /*by_command=*/false);
  if (Cell* const cell = table_.Find(hash, database, key)) Remove(hash, *cell, /*evicted=*/false);
  if (entry != nullptr) Load(hash, *entry);
}

Cell* Shard::Store(uint64_t hash, const RecordView& effect, Cell* cell, bool loaded,
                   CellDraft* draft) {
  // Flush() implements FLUSHDB. It must scan the shard for surviving keys only if newest_, the
  // highest version of any key, has reached the index of the flush. The flush itself is first
  // stored as an internal entry with that index. So internal entries must not raise newest_, or
  // they would force the scan.
  if (effect.database != kOwnDatabase) newest_ = std::max(newest_, effect.index);
  if (cell == nullptr) return Insert(hash, effect, loaded, draft);
  if (effect.index <= cell->version()) return nullptr;
  return Overwrite(hash, *cell, ContentOf(effect), draft);
}

[[gnu::noinline]] Cell* Shard::Insert(uint64_t hash, const RecordView& effect, bool loaded,
                                      CellDraft* draft) {
  Cell* const cell = heap_.Make(ContentOf(effect), draft);
  absl::Cleanup unless_inserted = [&] { heap_.Free(cell); };
  table_.Insert(hash, cell);
  std::move(unless_inserted).Cancel();
  Count(*cell, true);
  if (PolicyKnows(*cell)) evictor_->Inserted(hash, *cell, loaded, table_);
  return cell;
}

Cell* Shard::Overwrite(uint64_t hash, Cell& cell, const Cell::Content& content, CellDraft* draft) {
  if (!MayOverwriteInPlace(cell, content) || IsFlushed(cell))
    return Relocate(hash, cell,
                    {content.database, content.key, content.value, content.version,
                     content.expires_at, content.type, content.zeros},
                    draft);
  // An overwrite in place changes only evictable_bytes_, so Count() is not needed.
  const size_t before = EvictableBytes(cell);
  cell.Replace(content);
  if (content.expires_at != WallTime{}) table_.Replace(hash, &cell, &cell);
  if (PolicyKnows(cell)) {
    evictable_bytes_ += EvictableBytes(cell) - before;
    Touch(cell);
  }
  return &cell;
}

[[gnu::noinline]] Cell* Shard::Relocate(uint64_t hash, Cell& cell, Cell::Content content,
                                        CellDraft* draft) {
  Count(cell, false);
  Cell* const fresh = heap_.Make(content, draft);
  fresh->set_access(cell.access());
  table_.Replace(hash, &cell, fresh);
  heap_.Free(&cell);
  Count(*fresh, true);
  if (PolicyKnows(*fresh)) Touch(*fresh);
  return fresh;
}

bool Shard::Erase(uint64_t hash, const RecordView& effect, Cell* cell) {
  if (cell == nullptr || effect.index <= cell->version()) return false;
  if (effect.database == kCacheDatabase) caches_.NoteDelete(hash, *cell, effect.cause);
  Remove(hash, *cell, effect.cause == Cause::kEvicted);
  return true;
}

[[gnu::noinline]] void Shard::Remove(uint64_t hash, Cell& cell, bool evicted) {
  Count(cell, false);
  if (PolicyKnows(cell)) evictor_->Erased(hash, cell, evicted);
  table_.Erase(hash, &cell);
  heap_.Free(&cell);
}

void Shard::Flush(uint8_t number, uint64_t floor) {
  if (!IsHidden(number)) Flush(PageDatabaseOf(number), floor);
  Database& database = Of(number);
  if (floor <= database.floor) return;
  if (digest_ != nullptr) digest_->OnFlush(number, floor);
  watches_.OnFlush(number);
  // Count the keys that are newer than the flush, which survive it. They exist if a replay applies
  // the flush to a newer state.
  size_t keys = 0;
  size_t expiring = 0;
  if (database.keys > 0 && newest_ >= floor) {
    for (uint64_t at = 0; at < HashTable::kCursorEnd;) {
      table_.Step(at).ForEach([&](const Cell& cell) {
        if (cell.database() != number || cell.version() < floor) return;
        ++keys;
        if (cell.expires()) ++expiring;
      });
    }
  }
  flushed_ += database.keys - keys;
  database = {.floor = floor, .keys = keys, .expiring = expiring};
}

void Shard::SetEviction(Eviction policy) {
  if (policy == options_.eviction) return;
  options_.eviction = policy;
  evictor_ = MakeEvictor(policy, options_.hash_seed, pool_);
  evictable_bytes_ = 0;
  if (evictor_ == nullptr) return;
  evictor_->SetTick(tick_);
  for (uint64_t at = 0; at < HashTable::kCursorEnd;) {
    table_.Step(at).Update([this](Cell* cell) {
      evictable_bytes_ += EvictableBytes(*cell);
      if (PolicyKnows(*cell)) evictor_->Inserted(HashOf(*cell), *cell, /*loaded=*/true, table_);
      return cell;
    });
  }
}

const Cell* Shard::VictimExcept(absl::Span<const uint64_t> exempt) {
  const auto stays = [&](const Cell& cell) {
    return std::binary_search(exempt.begin(), exempt.end(), HashOf(cell));
  };
  const Cell* victim = Victim();
  if (exempt.empty()) return victim;
  // If the policy chooses an exempt key, mark that key as just used and ask again. The policy
  // rarely chooses such a key.
  for (int i = 0; victim != nullptr && stays(*victim); ++i) {
    if (i == kRejectedMax) return AnyVictimExcept(stays);
    Touch(*FindStored(HashOf(*victim), victim->database(), victim->key()));
    victim = Victim();
  }
  return victim;
}

Shard::Ranking Shard::RankVictims(size_t keys_max) const {
  Ranking ranking;
  if (evictable_bytes_ == 0) return ranking;
  // Use the policy's queue instead of a scan, because cache entries may be rare in the table.
  if (options_.eviction == Eviction::kCacheEntries)
    return {evictor_->RankNext(table_, keys_max), evictable_cells()};
  size_t seen = 0;
  for (uint64_t at = 0; at < HashTable::kCursorEnd && seen < keys_max;) {
    VisitSome(at, [&](const Cell& cell) {
      ++seen;
      if (!MayEvict(cell)) return;
      ranking.rank = std::max(ranking.rank, evictor_->Rank(cell));
      ++ranking.keys;
    });
  }
  return ranking;
}

// Scans for any evictable key. This is the fallback if the policy keeps choosing exempt keys.
const Cell* Shard::AnyVictimExcept(absl::FunctionRef<bool(const Cell&)> stays) const {
  const Cell* found = nullptr;
  for (uint64_t at = 0; at < HashTable::kCursorEnd && found == nullptr;) {
    VisitSome(at, [&](const Cell& cell) {
      if (found == nullptr && MayEvict(cell) && !stays(cell)) found = &cell;
    });
  }
  return found;
}

// --- Segment by segment

void Shard::VisitSome(uint64_t& cursor, absl::FunctionRef<void(const Cell&)> visit) const {
  const_cast<HashTable&>(table_).Step(cursor).ForEach([&](const Cell& cell) {
    if (!IsFlushed(cell)) visit(cell);
  });
}

bool Shard::VisitExpired(uint64_t& cursor, WallTime now, size_t max,
                         absl::FunctionRef<bool(const Cell&)> expire) {
  uint64_t behind = cursor;
  HashTable::Group group = table_.Step(behind);
  if (group.summary().earliest_expiry_ms > now.ms) {
    cursor = behind;
    return false;
  }
  absl::InlinedVector<const Cell*, 16> due;
  size_t deletable = 0;
  int64_t earliest = INT64_MAX;
  group.ForEachExpiring([&](const Cell& cell) {
    const bool is_due = cell.ExpiredAt(now);
    if (is_due && IsFlushed(cell)) return true;
    if (is_due) due.push_back(&cell);
    if (is_due && !SpansShards(cell)) return ++deletable < max;
    earliest = std::min(earliest, cell.expires_at().ms);
    return true;
  });
  // expire() deletes keys, but a deletion never moves a segment, so this reference stays valid.
  HashTable::Summary& summary = group.summary();
  for (const Cell* cell : due) {
    if (!expire(*cell)) return true;
  }
  if (deletable == max) return true;
  summary.earliest_expiry_ms = earliest;
  cursor = behind;
  return true;
}

void Shard::EraseSomeFlushed() {
  if (flushed_ == 0) return;
  HashTable::Group group = table_.Step(flushed_at_);
  // Wrap the cursor around now. An allocation below may throw, and the next call still needs a
  // valid cursor.
  if (flushed_at_ == HashTable::kCursorEnd) flushed_at_ = 0;
  std::vector<Cell*> flushed;
  group.Update([&](Cell* cell) {
    if (IsFlushed(*cell)) flushed.push_back(cell);
    return cell;
  });
  for (Cell* cell : flushed) {
    const uint64_t hash = HashOf(*cell);
    if (digest_ != nullptr) digest_->BeforeChange(hash, cell, databases_[cell->database()].floor);
    Remove(hash, *cell, /*evicted=*/false);
  }
}

void Shard::BeginDigest(std::shared_ptr<DigestSink> sink) {
  digest_.reset();
  if (sink == nullptr) return;
  digest_ = std::make_unique<DigestScan>(std::move(sink));
  for (size_t i = 0; i < databases_.size(); ++i)
    digest_->OnFlush(static_cast<uint8_t>(i), databases_[i].floor);
}

Shard::DigestProgress Shard::DigestSome(DigestSink& sink, std::vector<CellPin>& large) {
  if (digest_ == nullptr || !digest_->IsFor(sink)) return DigestProgress::kEnded;
  table_.Step(digest_->cursor()).ForEach([&](const Cell& cell) {
    if (!digest_->Sees(cell)) return;
    if (cell.bytes() <= kCopiedLockedMax) return sink.Add(cell);
    large.emplace_back(cell);
  });
  if (digest_->cursor() < HashTable::kCursorEnd) return DigestProgress::kMore;
  digest_.reset();
  return DigestProgress::kDone;
}

void Shard::Compact(uint64_t& cursor) {
  const uint64_t at = cursor;
  const size_t skipped = std::exchange(compacted_, 0);
  size_t nth = 0;
  size_t moved_bytes = 0;
  table_.Step(cursor).Update([&](Cell* cell) {
    if (++nth <= skipped || compacted_ != 0 || !heap_.SparseAt(*cell)) return cell;
    if (IsLarge(*cell)) moved_bytes += cell->bytes();
    if (moved_bytes >= kMovedBytesMax) compacted_ = nth;
    Cell* const moved = heap_.Copy(*cell);
    heap_.Free(cell);
    return moved;
  });
  if (compacted_ != 0) {
    cursor = at;
  } else {
    table_.Compact(at);
  }
}

ShardBytes Shard::bytes() const {
  return {.cells = heap_.used_bytes(),
          .table = table_.bytes(),
          .directory = table_.directory_bytes(),
          .policy = evictor_ == nullptr ? 0 : evictor_->bytes(),
          .pages = heap_.page_bytes() + table_.page_bytes(),
          .small_cells = heap_.small_bytes()};
}

}  // namespace vigil::engine
