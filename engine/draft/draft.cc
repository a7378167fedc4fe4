#include "engine/draft/draft.h"

#include <algorithm>
#include <functional>

#include "engine/keyspace/recipe_keys.h"
#include "engine/memory/large_memory.h"
#include "engine/record/databases.h"
#include "engine/record/head.h"

namespace vigil::engine {
namespace {

constexpr std::string_view kNoEdits("\0", 1);  // A Patch that has only its base, which is 0.

bool IsPlainString(const RecordView& effect) {
  return effect.value_type == ValueType::kString && !IsHidden(effect.database);
}

// Returns true if the effect (the change of one key) counts towards the memory that a write needs.
// Internal entries do not count, nor does page 0 of a collection. Deleting a collection stores the
// list of its pages to be freed in page 0 (record/head.h), and must work even when memory is full.
bool CountsAsData(const RecordView& effect) {
  return effect.database <= kCacheDatabase ||
         (effect.database != kOwnDatabase && IdOfPageZero(effect.key) == 0);
}

size_t StoredSize(const CellRef& stored) {
  return stored.cell == nullptr ? 0 : stored.cell->value().size();
}

// Estimates the memory of a changed key before and after the write. A stored key counts as "before"
// even if it has expired or the draft flushes it, because it still occupies memory.
void AddNeedOf(const Draft::Change& change, MemoryNeed& need) {
  if (!CountsAsData(change.effect)) return;
  if (change.stored.cell != nullptr)
    need.before += MemoryNeed::Of(change.effect.key, StoredSize(change.stored));
  if (change.exists()) need.after += MemoryNeed::Of(change.effect.key, change.size);
}

}  // namespace

// --- The changes

[[gnu::noinline]] Draft::Change* Draft::FindIndexed(const KeyRef& key) {
  ChangeIndex& index = rare().index;
  index.GrowTo(changes_.size(), [&](size_t at) { return changes_[at].stored.hash; });
  const uint32_t found =
      index.Find(key.stored.hash, [&](size_t at) { return Is(changes_[at], key); });
  return found == ChangeIndex::kNone ? nullptr : &changes_[found];
}

void Draft::Count(const Change& change, size_t sign) {
  totals_.logged += sign * (change.effect.key.size() + change.effect.value.size());
  totals_.sizes += sign * change.size;
  if (change.effect.type == RecordType::kPatch) totals_.patched += sign * change.size;
}

Draft::Change& Draft::Open(const KeyRef& key) {
  ++revision_;
  if (Change* const earlier = Find(key)) {
    if (savepoint_ && earlier->revision <= savepoint_->revision) SaveForUndo(*earlier);
    earlier->revision = revision_;
    Count(*earlier, kSubtractFromTotals);
    return *earlier;
  }
  std::string_view name = key.key;
  const size_t stored_size = StoredSize(key.stored);
  // The change needs a lasting view of the key's name, and normally points into the stored entry.
  // The name of an internal key (kOwnDatabase) is copied instead, because DataSet::Commit reads it
  // again after applying the change, which may free the stored entry.
  if (key.stored.cell != nullptr && key.database != kOwnDatabase) {
    name = key.stored.cell->key();
  } else if (name.size() <= room()) {
    name = {std::exchange(top_, CopyBytes(name, top_)), name.size()};
  } else {
    name = rare().keys.emplace_front(name);
  }
  totals_.stored += stored_size;
  return changes_.emplace_back(name, key, revision_);
}

[[gnu::noinline]] Draft::Change::Owned& Draft::Own(Change& change) {
  if (change.owned == nullptr) {
    change.owned = std::make_unique<Change::Owned>();
    change.effect.value = change.owned->logged.assign(change.effect.value);
  }
  return *change.owned;
}

template <typename StoreHead>
void Draft::Log(Change& change, StoreHead store_head, std::string_view bytes) {
  constexpr size_t kHeadBytesMax = kVarintBytesMax + Patch::Edit::kHeadBytesMax;
  std::string_view& logged = change.effect.value;
  if (change.owned == nullptr && kHeadBytesMax + bytes.size() <= room() &&
      (logged.empty() || logged.data() + logged.size() == top_)) {
    char* const begin = top_ - logged.size();
    top_ = CopyBytes(bytes, store_head(top_));
    logged = {begin, top_};
  } else {
    char head[kHeadBytesMax];
    LogOwned(change, {head, store_head(head)}, bytes);
  }
}

[[gnu::noinline]] void Draft::LogOwned(Change& change, std::string_view head,
                                       std::string_view bytes) {
  change.effect.value = Own(change).logged.append(head).append(bytes);
  copied_bytes_ += bytes.size();
}

[[gnu::noinline]] std::string& Draft::Build(Change& change) {
  Change::Owned& owned = Own(change);
  if (change.effect.type == RecordType::kSet) return owned.logged;
  if (!owned.built) {
    owned.built.emplace().reserve(change.size);
    Patch(owned.logged).ApplyTo(owned.built->append(change.stored.cell->value()));
    copied_bytes_ += change.size;
  }
  return *owned.built;
}

[[gnu::noinline]] void Draft::LogWhole(Change& change) {
  std::string value = std::move(Build(change));
  *change.owned = {.logged = std::move(value), .built = {}};
  change.effect.type = RecordType::kSet;
  change.effect.value = change.owned->logged;
}

// --- Reading

KeyState Draft::Read(Change& change) {
  if (!change.exists()) return {};
  KeyState state = change.state();
  state.value = change.effect.value;
  if (change.effect.type == RecordType::kPatch) state.value = Build(change);
  return state;
}

size_t Draft::SizeOf(const KeyRef& key) {
  const Change* const change = Find(key);
  return change != nullptr ? change->size : StoredSize(key.stored);
}

// --- Changing

[[gnu::flatten]] void Draft::Put(const KeyRef& key, std::string_view value, WallTime expires_at,
                                 ValueType type) {
  Change& change = Open(key);
  // Keep the old buffers alive, because `value` may point into them.
  const auto earlier = std::move(change.owned);
  change.effect.type = RecordType::kSet;
  change.effect.expires_at = expires_at;
  change.effect.value_type = type;
  change.effect.value = {};
  change.size = value.size();
  if (IsBorrowed(value)) {
    change.effect.value = value;
  } else {
    Log(change, std::identity(), value);
  }
  Count(change, kAddToTotals);
}

void Draft::Delete(const KeyRef& key) {
  Change& change = Open(key);
  change.effect = {.type = RecordType::kDelete, .key = change.effect.key, .database = key.database};
  change.size = 0;
  change.owned = nullptr;
  Count(change, kAddToTotals);
}

[[gnu::noinline]] bool Draft::OrphanCollection(const KeyRef& key) {
  const Head head = Head::Decode(Read(key).value);
  if (head.id == 0 || !head.known) return head.known;
  Put(locks_.Find(PageDatabaseOf(key.database), PageKey(head.id, 0)), head.Orphan());
  return true;
}

[[gnu::noinline]] void Draft::SetTimer(const KeyRef& key, const Head& head) {
  const PageKey name(head.id, 0);
  const KeyRef timer = locks_.Find(PageDatabaseOf(key.database), name);
  if (head.due == WallTime{}) {
    Delete(timer);
  } else {
    Put(timer, key.key, head.due);
  }
}

[[gnu::flatten]] void Draft::Edit(const KeyRef& key, const Patch::Edit& edit,
                                  std::optional<WallTime> expires_at) {
  Change& change = Open(key);
  RecordView& effect = change.effect;
  const Cell* const cell = change.stored.cell;
  const bool is_first = !change.exists();
  if (is_first) {
    effect.type = RecordType::kPatch;
    effect.expires_at = cell->expires_at();
    effect.value_type = cell->type();
    change.size = cell->value().size();
  }
  if (expires_at) effect.expires_at = *expires_at;
  change.size = edit.SizeAfter(change.size);
  if (effect.type == RecordType::kSet) {
    edit.ApplyTo(Build(change));
    effect.value = change.owned->logged;
    return Count(change, kAddToTotals);
  }
  const auto store_head = [&](char* out) {
    return edit.StoreHead(is_first ? StoreVarint(cell->version(), out) : out);
  };
  Log(change, store_head, edit.bytes);
  if (change.owned && change.owned->built) edit.ApplyTo(Build(change));
  if (effect.value.size() >= change.size ||
      (is_first && IsPlainString(effect) && cell->value().size() <= limits_.patch_above_bytes)) {
    LogWhole(change);
  }
  Count(change, kAddToTotals);
}

void Draft::Rewrite(const KeyRef& key, std::string_view value, WallTime expires_at) {
  const KeyState present = Read(key);
  if (const Change* const change = Find(key);
      change != nullptr && change->effect.type == RecordType::kSet)
    return Put(key, value, expires_at, present.type);
  Patch::ForEachDifference(present.value, value,
                           [&](const Patch::Edit& edit) { Edit(key, edit, expires_at); });
}

// The old key is deleted before the new key is set, so that subscribers see the changes in that
// order.
bool Draft::Rename(const KeyRef& from, const KeyRef& to) {
  KeyState moved = Read(from);
  std::string copy;
  if (HasChanged(from)) moved.value = copy.assign(moved.value);
  const Head head = moved.type == ValueType::kString ? Head{} : Head::Decode(moved.value);
  if (!head.known || !Orphan(to)) return false;
  Delete(from);
  Put(to, moved.value, moved.expires_at, moved.type);
  if (head.due != WallTime{}) SetTimer(to, head);
  return true;
}

void Draft::Flush(uint8_t database) {
  rare().flushed.set(database);
  const auto dropped = [&](const Change& change) {
    const uint8_t in = change.effect.database;
    if (in == kOwnDatabase || (in != database && in != PageDatabaseOf(database))) return false;
    Count(change, kSubtractFromTotals);
    totals_.stored -= StoredSize(change.stored);
    return true;
  };
  changes_.EraseFrom(std::remove_if(changes_.begin(), changes_.end(), dropped));
  rare_->index.Clear();
  DropReports(0, database, std::nullopt);
  PutOwn(FlushKey(database), {});
}

void Draft::PutOwn(std::string_view key, std::string_view value) {
  rare().changes_databases = true;
  Put(locks_.Find(kOwnDatabase, key), value);
}

void Draft::DeleteOwn(std::string_view key) {
  rare().changes_databases = true;
  Delete(locks_.Find(kOwnDatabase, key));
}

void Draft::Publish(std::string_view channel, std::string_view message) {
  ++revision_;
  AppendEffect({.type = RecordType::kPublish, .key = channel, .value = message}, rare().messages);
}

// --- Tracking the edits of a string

void Draft::StartPatch(const KeyRef& key) {
  Change* const change = Find(key);
  if (change == nullptr || !change->exists()) return;  // The first Edit() starts a patch itself.
  Count(*change, kSubtractFromTotals);
  std::string value = std::move(Build(*change));
  *change->owned = {.logged = std::string(kNoEdits), .built = std::move(value)};
  change->effect.type = RecordType::kPatch;
  change->effect.value = change->owned->logged;
  Count(*change, kAddToTotals);
}

std::optional<std::string_view> Draft::PatchOf(const KeyRef& key) {
  const Change* const change = Find(key);
  if (change == nullptr) return kNoEdits;
  if (change->effect.type != RecordType::kPatch) return std::nullopt;
  return change->effect.value;
}

// --- Reports

[[gnu::flatten]] void Draft::Report(const KeyRef& key, ValueType type, WallTime expires_at,
                                    const ElementEffect& what) {
  SmallBuffer<256> encoded;
  what.EncodeTo(encoded);
  AppendEffect({.type = RecordType::kElement,
                .expires_at = expires_at,
                .key = key.key,
                .value = encoded.view(),
                .database = key.database,
                .value_type = type},
               record_);
}

[[gnu::noinline]] void Draft::DropReports(size_t from, uint8_t database,
                                          std::optional<std::string_view> key) {
  const std::string later(record_.view().substr(from));
  record_.resize(from);
  ForEachEffect({.type = RecordType::kBatch, .value = later}, [&](const RecordView& report) {
    if (report.database != database || (key && report.key != key)) AppendEffect(report, record_);
  });
}

// --- Rollback

// Saves `change` for a rollback. The undo list gets the original buffers and `change` gets copies,
// so that existing views stay valid.
[[gnu::noinline]] void Draft::SaveForUndo(Change& change) {
  auto& [place, saved] =
      rare().undo.emplace_back(static_cast<size_t>(&change - changes_.data()), std::move(change));
  if (saved.owned == nullptr) return;
  // NOLINTNEXTLINE(bugprone-use-after-move): the move has taken only `owned`.
  change.owned = std::make_unique<Change::Owned>(*saved.owned);
  change.effect.value = change.owned->logged;
  copied_bytes_ += change.size;
}

[[gnu::noinline]] void Draft::RollBackToSavepoint() {
  rare().index.ShrinkTo(savepoint_->changes, [&](size_t at) { return changes_[at].stored.hash; });
  // Free the names of the dropped changes, which held_bytes() will no longer count.
  for (size_t at = changes_.size(); at > savepoint_->changes && !rare_->keys.empty(); --at) {
    if (changes_[at - 1].effect.key.data() == rare_->keys.front().data()) rare_->keys.pop_front();
  }
  changes_.EraseFrom(changes_.begin() + savepoint_->changes);
  for (auto& [place, saved] : rare_->undo) changes_[place] = std::move(saved);
  record_.resize(savepoint_->reports);
  rare_->messages.resize(savepoint_->messages);
  totals_ = savepoint_->totals;
  ReleaseSavepoint();
}

// --- Sizes

int64_t Draft::growth() const {
  const size_t overhead = MemoryNeed::Of({}, kCollectionIdBytes + kVarintBytesMax);
  return static_cast<int64_t>(totals_.sizes - totals_.stored + changes_.size() * overhead);
}

MemoryNeed Draft::Need() const {
  MemoryNeed need;
  for (const Change& change : changes_) AddNeedOf(change, need);
  return need;
}

[[gnu::noinline]] MemoryNeed Draft::NeedOfQueues() const {
  MemoryNeed need;
  for (const Change& change : changes_) {
    if (BelongsToQueue(change.effect.database, change.effect.key)) AddNeedOf(change, need);
  }
  return need;
}

bool Draft::Adds() const {
  size_t before = 0, after = 0;
  for (const Change& change : changes_) {
    if (change.exists() && IsPlainString(change.effect)) return true;
    if (!CountsAsData(change.effect)) continue;
    before += StoredSize(change.stored);
    after += change.size;
  }
  return after > before || message_bytes() != 0;
}

// --- The commit

// Moves the effects of SWAPDB and FLUSHDB to the front of the record. The swap comes first, so that
// subscribers see the other changes under the new database numbers. The flushes come next, because
// any key that this record still sets in a flushed database was written after the flush.
[[gnu::noinline]] void Draft::PutDatabasesFirst() {
  std::ranges::stable_sort(changes_, {}, [](const Change& change) {
    const bool own = change.effect.database == kOwnDatabase;
    return std::pair(!own, own && change.effect.key != kMapKey);
  });
  rare_->index.Clear();
  std::string own;
  for (const Change& change : changes_) {
    if (change.effect.database == kOwnDatabase) AppendEffect(change.effect, own);
  }
  record_.replace(0, 0, own);
}

void Draft::Encode() {
  if (rare_ && rare_->changes_databases) PutDatabasesFirst();
  for (const Change& change : changes_) {
    if (change.effect.database != kOwnDatabase) AppendEffect(change.effect, record_);
  }
  if (rare_) record_.append(rare_->messages);
}

[[gnu::noinline]] void Draft::EncodeWithGaps() {
  if (rare().changes_databases) PutDatabasesFirst();
  for (size_t place = 0; place < changes_.size(); ++place) {
    const RecordView& effect = changes_[place].effect;
    if (effect.database == kOwnDatabase) continue;
    if (effect.value.size() < LargeMemory::kBytesMin) {
      AppendEffect(effect, record_);
      continue;
    }
    AppendEffectHead(effect, record_);
    rare_->gaps.push_back({place, record_.size()});
    rare_->gap_bytes += effect.value.size();
  }
  record_.append(rare_->messages);
}

void Draft::Attach(std::string_view key, std::string_view value, WallTime expires_at) {
  Put(locks_.Find(kOwnDatabase, key), value, expires_at);
  AppendEffect(changes_.back().effect, record_);
}

}  // namespace vigil::engine
