// Draft: the record that a transaction is making. For each key or page that it changes, it
// has the effect to be logged, and the cell that was found.
//
//   find once ─▶ Put, Edit, Delete ─▶ Encode ─▶ the log ─▶ Apply, to those cells
//                      │
//                      └ reads see the changes; the shards do not, before Apply
//
// A key has one effect, however often it changes: all effects of a record share its index,
// and a cell accepts only one change per index.
//
// An edit of a stored value does not copy it; it only lengthens the patch. The new value is
// built if somebody reads it, and edited in place from then on. That, and changes of more
// than a few KiB, are the only cases that allocate.
//
// Pure, but for the shards. Thread-safety: for one thread.
// Lifetime: `locks` outlives it. Destroy it after they are released, since that may take
// long; all else needs them held.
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
  // Of a key that the draft has changed.
  static constexpr uint64_t kVersionNotKnownYet = UINT64_MAX;

  struct Change {
    // For the bytes that are neither in the arena nor borrowed.
    struct Owned {
      std::string logged;                // effect.value
      std::optional<std::string> built;  // of a kPatch: the new value
    };
    Change(std::string_view name, const KeyRef& key, uint64_t at)
        : effect{.type = RecordType::kDelete, .key = name, .database = key.database},
          stored(key.stored),
          revision(at) {}
    bool exists() const { return effect.type != RecordType::kDelete; }
    // Without the value.
    KeyState state() const {
      return {exists(), {}, kVersionNotKnownYet, effect.expires_at, effect.value_type};
    }

    RecordView effect;
    CellRef stored;
    uint64_t revision;  // of the draft, at its last change
    size_t size = 0;    // of the new value
    std::unique_ptr<Owned> owned;
  };

  // The value of a change belongs at this byte of record().
  struct Gap {
    size_t change;  // its place in changes()
    size_t at;
  };

  Draft(const LockPlan& locks, const WriteLimits& limits) : locks_(locks), limits_(limits) {}
  Draft(const Draft&) = delete;

  // Values that lie within `bytes` are not copied. REQUIRES: they outlive the draft.
  void Borrow(std::string_view bytes) { borrowed_ = bytes; }
  bool IsBorrowed(std::string_view value) const {
    return reinterpret_cast<uintptr_t>(value.data()) -
               reinterpret_cast<uintptr_t>(borrowed_.data()) <
           borrowed_.size();
  }

  // --- Reading. A key that has expired is still there. A view is valid until its key changes.
  KeyState Read(const KeyRef& key) {
    if (Change* const change = Find(key)) return Read(*change);
    return StateOf(flushed(key.database) ? nullptr : key.stored.cell);
  }
  bool HasChanged(const KeyRef& key) { return Find(key) != nullptr; }
  size_t SizeOf(const KeyRef& key);  // never builds the value
  bool flushed(uint8_t database) const { return rare_ && rare_->flushed[database]; }
  // In the order of their first change.
  absl::Span<const Change> changes() const { return changes_; }

  // --- Changing. These two leave the pages of a collection where they are.
  void Put(const KeyRef& key, std::string_view value, WallTime expires_at = {},
           ValueType type = ValueType::kString);
  void Delete(const KeyRef& key);
  // Before the two above: leaves those pages to an orphan (record/head.h). Returns false, and
  // changes nothing, if the key's head is of an unknown format.
  bool Orphan(const KeyRef& key) {
    const Change* const change = Find(key);
    const Cell* const cell = key.stored.cell;
    if (change != nullptr ? change->effect.value_type != ValueType::kString
                          : cell != nullptr && cell->type() != ValueType::kString)
      return OrphanCollection(key);
    return true;
  }
  // Makes the timer of the collection `key` agree with its head.
  void SetTimer(const KeyRef& key, const Head& head);
  // The next three REQUIRE that the key exists.
  void Edit(const KeyRef& key, const Patch::Edit& edit, std::optional<WallTime> expires_at = {});
  // As Put of the same type, but logged as a patch if that is shorter.
  void Rewrite(const KeyRef& key, std::string_view value, WallTime expires_at);
  // Returns false, and changes nothing, if either key has a head of an unknown format.
  bool Rename(const KeyRef& from, const KeyRef& to);
  // REQUIRES: there is no savepoint.
  void Flush(uint8_t database);
  // A key of kOwnDatabase other than a dedup entry (record/databases.h).
  void PutOwn(std::string_view key, std::string_view value);
  void Publish(std::string_view channel, std::string_view message);

  // --- Reports about the collection `key`. They change nothing.
  void Report(const KeyRef& key, ValueType type, WallTime expires_at, const ElementEffect& what);
  size_t report_bytes() const { return record_.size(); }
  // Of those from the byte `from` on: the ones about `key`, or about all keys if it is nullopt.
  void DropReports(size_t from, uint8_t database, std::optional<std::string_view> key);

  // --- Taking back. There is one savepoint at a time; a second call changes nothing.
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
  // Whether all changes since revision() was `earlier` came after the savepoint.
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
  // Grows with every change and message.
  uint64_t revision() const { return revision_; }
  // A little less than its record.
  size_t logged_bytes() const { return totals_.logged + record_.size() + message_bytes(); }
  // About its memory, which for short keys is mostly overhead.
  size_t held_bytes() const {
    return logged_bytes() + totals_.patched + changes_.size() * kChangeBytes;
  }
  size_t copied_bytes() const { return copied_bytes_; }
  // At least what Need() counts as growth.
  int64_t growth() const;
  MemoryNeed Need() const;
  // False: it only removes data, which is the way out of a volume that they have filled.
  bool Adds() const;

  // --- The commit.
  bool empty() const { return changes_.empty() && message_bytes() == 0; }
  // The effect, if it is the only one and can be a record by itself; otherwise null.
  const RecordView* plain_record() const {
    const bool plain = changes_.size() == 1 && record_.empty() && message_bytes() == 0 &&
                       changes_[0].effect.database != kOwnDatabase;
    return plain ? &changes_[0].effect : nullptr;
  }
  // Makes record(), the value of a kBatch. Call it once, after the last change.
  void Encode();
  // Likewise, but leaves large values out. They are copied straight to the log.
  void EncodeWithGaps();
  std::string_view record() const { return record_.view(); }
  bool has_gaps() const { return rare_ && !rare_->gaps.empty(); }
  // REQUIRES: has_gaps().
  absl::Span<const Gap> gaps() const { return rare_->gaps; }
  // With the gaps filled.
  size_t record_bytes() const { return record_.size() + (rare_ ? rare_->gap_bytes : 0); }
  // After Encode(): adds a key of kOwnDatabase.
  void Attach(std::string_view key, std::string_view value, WallTime expires_at);
  // `large`: null, or one for each change, as for Shard::Apply.
  void Apply(DataSet& data, uint64_t index, CellDraft* large) {
    DataSet::Commit commit(data, locks_.at());
    for (Change& change : changes_) {
      change.effect.index = index;
      commit.Apply(change.effect, change.stored, large);
      if (large != nullptr) ++large;
    }
  }

 private:
  // So many changes are searched one by one.
  static constexpr size_t kUnindexedMax = 8;
  static constexpr size_t kChangeBytes =
      sizeof(Change) + sizeof(Change::Owned) + 2 * sizeof(uint64_t);

  struct Totals {
    size_t logged = 0;   // keys, and values or patches
    size_t patched = 0;  // values that are logged as patches
    size_t sizes = 0;    // all values
    size_t stored = 0;   // the values that they replace
  };
  // What only some drafts need.
  struct Rare {
    ChangeIndex index;                    // the next search brings it up to date
    std::forward_list<std::string> keys;  // for which the arena had no room
    std::string messages;                 // encoded effects
    std::bitset<256> flushed;
    bool changes_databases = false;
    std::vector<Gap> gaps;
    size_t gap_bytes = 0;
    // Older changes as they were at the savepoint, with their places.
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
  // Around each change of a key. A new one is a kDelete without bytes.
  Change& Open(const KeyRef& key);
  void Count(const Change& change, size_t sign);
  void SaveForUndo(Change& change);
  // Appends to effect.value: first what store_head(out) stores, which returns its end.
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
  SmallBuffer<1024> record_;  // only the reports, until Encode()
  char* top_ = arena_;
  char arena_[4096];  // for keys and values, which never move in it
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_DRAFT_DRAFT_H_
