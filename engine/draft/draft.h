// A Draft is the log record that a transaction is building. For each changed key or page, the draft
// holds the effect to be logged and a reference to the key's stored cell (keyspace/cell.h).
//
//   find once ─▶ Put, Edit, Delete ─▶ Encode ─▶ the log ─▶ Apply, to those cells
//                      │
//                      └ reads see the changes at once; the shards change only in Apply
//
// A key has one effect, however often it changes. All effects of a record share the record's index,
// and a cell accepts only one change per index.
//
// Editing a stored value does not copy the value, but only appends to a patch. The new value is
// built when it is first read, and is edited in place from then on. The draft allocates only to
// build such a value, or when its changes exceed a few KiB.
//
// Pure, except that it accesses the shards. Thread-safety: used by one thread.
// Lifetime: `locks` must outlive the draft. All methods require the locks to be held. Destroy the
// draft after releasing the locks, because destruction may be slow.
#ifndef VIGIL_ENGINE_DRAFT_DRAFT_H_
#define VIGIL_ENGINE_DRAFT_DRAFT_H_

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/small_vector.h"
#include "engine/draft/change_index.h"
#include "engine/draft/limits.h"
#include "engine/draft/lock_plan.h"
#include "engine/draft/memory_need.h"
#include "engine/record/element_effect.h"
#include "engine/record/head.h"
#include "engine/record/patch.h"
#include "engine/record/record.h"

namespace vigil::engine {

class Draft {
 public:
  // The version that Read() reports for a key that this draft has changed.
  static constexpr uint64_t kVersionNotKnownYet = UINT64_MAX;

  struct Change {
    // Heap storage for this change's bytes. It is used if the bytes are neither in the draft's
    // inline buffer (arena_) nor in the caller's memory (Borrow()).
    struct Owned {
      std::string logged;                // The bytes that effect.value points to.
      std::optional<std::string> built;  // For a kPatch, the patched value once it is built.
    };
    Change(std::string_view name, const KeyRef& key, uint64_t at)
        : effect{.type = RecordType::kDelete, .key = name, .database = key.database},
          stored(key.stored),
          revision(at) {}
    bool exists() const { return effect.type != RecordType::kDelete; }
    // Returns the key's new state, with `value` left empty.
    KeyState state() const {
      return {exists(), {}, kVersionNotKnownYet, effect.expires_at, effect.value_type};
    }

    RecordView effect;
    CellRef stored;
    uint64_t revision;  // The draft's revision() when this key last changed.
    size_t size = 0;    // The size of the new value.
    std::unique_ptr<Owned> owned;
  };

  // A place in record() where EncodeWithGaps() left out a value. `at` is the byte offset.
  struct Gap {
    size_t change;  // The index in changes() of the change that has the value.
    size_t at;
  };

  Draft(const LockPlan& locks, const WriteLimits& limits) : locks_(locks), limits_(limits) {}
  Draft(const Draft&) = delete;

  // Lets the draft refer to values within `bytes` instead of copying them.
  // REQUIRES: `bytes` outlives the draft.
  void Borrow(std::string_view bytes) { borrowed_ = bytes; }
  bool IsBorrowed(std::string_view value) const {
    return reinterpret_cast<uintptr_t>(value.data()) -
               reinterpret_cast<uintptr_t>(borrowed_.data()) <
           borrowed_.size();
  }

  // --- Reading. Expired keys are not hidden. A returned view is valid until its key changes.
  KeyState Read(const KeyRef& key) {
    if (Change* const change = Find(key)) return Read(*change);
    return StateOf(flushed(key.database) ? nullptr : key.stored.cell);
  }
  bool HasChanged(const KeyRef& key) { return Find(key) != nullptr; }
  size_t SizeOf(const KeyRef& key);  // Returns the value's size without building the value.
  bool flushed(uint8_t database) const { return rare_ && rare_->flushed[database]; }
  // Returns the changes in the order in which their keys were first changed.
  absl::Span<const Change> changes() const { return changes_; }

  // --- Changing. Put() and Delete() do not free the pages of a collection that the key held.
  void Put(const KeyRef& key, std::string_view value, WallTime expires_at = {},
           ValueType type = ValueType::kString);
  void Delete(const KeyRef& key);
  // Call this before Put() or Delete(). If `key` holds a collection, writes an *orphan*, which is
  // an internal entry that lists the collection's pages so that they are freed later
  // (record/head.h). Returns false, and changes nothing, if the collection's head (the value of its
  // key) has an unknown format.
  bool Orphan(const KeyRef& key) {
    const Change* const change = Find(key);
    const Cell* const cell = key.stored.cell;
    if (change != nullptr ? change->effect.value_type != ValueType::kString
                          : cell != nullptr && cell->type() != ValueType::kString)
      return OrphanCollection(key);
    return true;
  }
  // Sets or deletes the timer of the hash `key`, according to head.due. The timer is an internal
  // entry that expires together with the hash's earliest field (record/head.h).
  void SetTimer(const KeyRef& key, const Head& head);
  // Edit(), Rewrite() and Rename() REQUIRE that the key exists.
  void Edit(const KeyRef& key, const Patch::Edit& edit, std::optional<WallTime> expires_at = {});
  // Like Put() with the key's current type, but logs a patch if that is shorter than the value.
  void Rewrite(const KeyRef& key, std::string_view value, WallTime expires_at);
  // Returns false, and changes nothing, if either key holds a collection in a format that this
  // version does not know.
  bool Rename(const KeyRef& from, const KeyRef& to);
  // REQUIRES: there is no savepoint.
  void Flush(uint8_t database);
  // Sets an internal key that describes whole databases, such as their mapping or a flush
  // (record/databases.h).
  void PutOwn(std::string_view key, std::string_view value);
  void DeleteOwn(std::string_view key);
  void Publish(std::string_view channel, std::string_view message);

  // --- Tracking the edits of a string, for a reader that already has the string.
  // Makes PatchOf() relative to the present value of `key`. The draft must never be committed then.
  void StartPatch(const KeyRef& key);
  // Returns the encoded Patch of all edits since StartPatch(), or nullopt if the value was replaced.
  // The view is valid until the key changes.
  std::optional<std::string_view> PatchOf(const KeyRef& key);

  // --- Reports. A report describes a change of a collection to subscribers. It changes no data.
  void Report(const KeyRef& key, ValueType type, WallTime expires_at, const ElementEffect& what);
  size_t report_bytes() const { return record_.size(); }
  // Drops the reports about `key` that were added since report_bytes() was `from`. If `key` is
  // nullopt, drops such reports for all keys of `database`.
  void DropReports(size_t from, uint8_t database, std::optional<std::string_view> key);

  // --- Rollback. There is at most one savepoint. SetSavepoint() does nothing if one exists.
  void SetSavepoint() {
    if (savepoint_) return;
    savepoint_ = {changes_.size(), record_.size(), message_bytes(), totals_, revision_};
  }
  bool has_savepoint() const { return savepoint_.has_value(); }
  void ReleaseSavepoint() {
    if (rare_) rare_->undo.clear();
    savepoint_.reset();
  }
  void RollBackToSavepoint();
  // Returns true if the savepoint was set at revision `earlier`. Without a savepoint, returns true
  // if nothing has changed since that revision.
  bool CanRollBackTo(uint64_t earlier) const {
    return (savepoint_ ? savepoint_->revision : revision_) == earlier;
  }
  void Clear() {
    savepoint_.reset();
    changes_.clear();
    record_.clear();
    totals_ = {};
    rare_ = nullptr;
    top_ = arena_;
  }

  // --- Sizes, in bytes.
  // Returns a counter that every change and every published message increments.
  uint64_t revision() const { return revision_; }
  // Returns a slight underestimate of the size of the encoded record.
  size_t logged_bytes() const { return totals_.logged + record_.size() + message_bytes(); }
  // Estimates the draft's memory use. For short keys, most of it is overhead.
  size_t held_bytes() const {
    return logged_bytes() + totals_.patched + changes_.size() * kChangeBytes;
  }
  size_t copied_bytes() const { return copied_bytes_; }
  // Returns an upper bound of the growth that Need() reports.
  int64_t growth() const;
  MemoryNeed Need() const;
  MemoryNeed NeedOfQueues() const;  // Returns the part of Need() that belongs to job queues.
  // Returns false if the draft only removes data. Such a write is allowed on a nearly full disk,
  // because it frees space.
  bool Adds() const;

  // --- The commit.
  bool empty() const { return changes_.empty() && message_bytes() == 0; }
  // Returns the draft's only effect if it can be logged without a batch, and null otherwise.
  const RecordView* plain_record() const {
    const bool plain = changes_.size() == 1 && record_.empty() && message_bytes() == 0 &&
                       changes_[0].effect.database != kOwnDatabase;
    return plain ? &changes_[0].effect : nullptr;
  }
  // Encodes the changes into record(), the value of a kBatch. Call it once, after the last change.
  void Encode();
  // Like Encode(), but leaves out large values. The caller copies them directly into the log.
  void EncodeWithGaps();
  std::string_view record() const { return record_.view(); }
  bool has_gaps() const { return rare_ && !rare_->gaps.empty(); }
  // REQUIRES: has_gaps().
  absl::Span<const Gap> gaps() const { return rare_->gaps; }
  // Returns the size of record() plus the values that were left out.
  size_t record_bytes() const { return record_.size() + (rare_ ? rare_->gap_bytes : 0); }
  // Adds a key of kOwnDatabase to a record that is already encoded.
  void Attach(std::string_view key, std::string_view value, WallTime expires_at);
  // Applies the changes to the shards. `large` is null, or an array with one CellDraft for each
  // change (see Shard::Apply).
  void Apply(DataSet& data, uint64_t index, CellDraft* large) {
    DataSet::Commit commit(data, locks_.at());
    for (Change& change : changes_) {
      change.effect.index = index;
      commit.Apply(change.effect, change.stored, large);
      if (large != nullptr) ++large;
    }
  }

 private:
  friend class SuspendedDraft;

  // Up to this many changes are searched linearly, without a ChangeIndex.
  static constexpr size_t kUnindexedMax = 8;
  static constexpr size_t kAddToTotals = 1, kSubtractFromTotals = size_t(-1);
  static constexpr size_t kChangeBytes =
      sizeof(Change) + sizeof(Change::Owned) + 2 * sizeof(uint64_t);

  struct Totals {
    size_t logged = 0;   // The bytes of the keys and of the logged values or patches.
    size_t patched = 0;  // The full size of the values that are logged as patches.
    size_t sizes = 0;    // The full size of all new values.
    size_t stored = 0;   // The size of the stored values that are being replaced.
  };
  // State that most drafts do not need. It is allocated on first use.
  struct Rare {
    ChangeIndex index;                    // Updated lazily, by the next search.
    std::forward_list<std::string> keys;  // Keys that did not fit into the arena.
    std::string messages;                 // The encoded kPublish effects.
    std::bitset<256> flushed;
    bool changes_databases = false;
    std::vector<Gap> gaps;
    size_t gap_bytes = 0;
    // The state at the savepoint of each change that was modified since, with its index in
    // changes_.
    std::vector<std::pair<size_t, Change>> undo;
  };
  struct Savepoint {
    size_t changes, reports, messages;
    Totals totals;
    uint64_t revision;
  };

  [[gnu::noinline]] Rare& rare() { return rare_ ? *rare_ : *(rare_ = std::make_unique<Rare>()); }
  size_t message_bytes() const { return rare_ ? rare_->messages.size() : 0; }
  size_t room() const { return static_cast<size_t>(std::end(arena_) - top_); }
  static bool Is(const Change& change, const KeyRef& key) {
    return change.stored.hash == key.stored.hash && change.effect.database == key.database &&
           BytesEqual(change.effect.key, key.key);
  }
  Change* Find(const KeyRef& key) {
    if (changes_.empty()) return nullptr;
    if (changes_.size() > kUnindexedMax) return FindIndexed(key);
    for (Change& change : changes_) {
      if (Is(change, key)) return &change;
    }
    return nullptr;
  }
  Change* FindIndexed(const KeyRef& key);
  KeyState Read(Change& change);
  bool OrphanCollection(const KeyRef& key);
  // Every modification of a key starts with Open(), which returns the key's Change, and ends with
  // Count(), which adds the change's sizes to totals_. A newly created Change is a kDelete with an
  // empty value.
  Change& Open(const KeyRef& key);
  void Count(const Change& change, size_t sign);
  void SaveForUndo(Change& change);
  // Appends a header and then `bytes` to change.effect.value. store_head(out) must write the header
  // to `out` and return the header's end.
  template <typename StoreHead>
  void Log(Change& change, StoreHead store_head, std::string_view bytes);
  void LogOwned(Change& change, std::string_view head, std::string_view bytes);
  static Change::Owned& Own(Change& change);
  std::string& Build(Change& change);
  void LogWhole(Change& change);
  void PutDatabasesFirst();

  const LockPlan& locks_;
  const WriteLimits& limits_;
  SmallVector<Change, kUnindexedMax> changes_;
  std::string_view borrowed_;
  Totals totals_;
  size_t copied_bytes_ = 0;
  uint64_t revision_ = 0;
  std::optional<Savepoint> savepoint_;
  std::unique_ptr<Rare> rare_;
  SmallBuffer<1024> record_;  // Holds only the reports until Encode() is called.
  char* top_ = arena_;
  char arena_[4096];  // Storage for keys and values. Their addresses are stable.
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_DRAFT_DRAFT_H_
