// MutationBatch: decides several mutations together, and holds their combined effect.
//
// The mutations are decided in order, and each sees what those before it have
// done. If one fails, or its condition does not hold, none has an effect.
// Several changes of a key are combined into one effect: all effects of a
// record share its index, and an entry accepts only one change per index.
//
// The first patch of a stored value does not copy it. That is done only if the key
// is read or changed again; later patches then edit the copy in place.
//
// Pure. Thread-safety: thread-compatible.
#ifndef VIGIL_ENGINE_MUTATION_BATCH_H_
#define VIGIL_ENGINE_MUTATION_BATCH_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/types/span.h"
#include "engine/mutation/memory_need.h"
#include "engine/mutation/mutation.h"
#include "engine/record/element_effect.h"
#include "engine/record/head.h"
#include "engine/record/record.h"

namespace vigil::engine {

class MutationBatch {
 public:
  using Lookup =
      absl::FunctionRef<KeyState(uint8_t database, std::string_view key)>;

  // A key after the mutations decided so far.
  struct Change {
    bool ExistsAt(WallTime now) const {
      return exists && (expires_at == WallTime{} || expires_at > now);
    }
    KeyState StateAt(WallTime now) const;
    size_t size() const;  // of the value; unlike StateAt, it never copies that

    uint8_t database = 0;
    std::string key;
    bool exists = false;
    mutable std::string value;
    WallTime expires_at;
    ValueType type = ValueType::kString;
    // Not empty: this Patch of the stored value is logged instead of `value`.
    std::string patch = {};
    // The stored value, until StateAt() has built `value` from it.
    mutable std::optional<std::string_view> unpatched = {};
  };

  // Decides the next mutation on the keys as `lookup` returns them, and keeps its result.
  // What `lookup` returns must stay valid as long as this batch. After an error the batch
  // must be discarded:
  //   kAborted  a condition did not hold; the message says of which mutation
  //   kInvalidArgument  also: the new values are far too large for a record,
  //                     or would have to be copied too often
  //   others    as Decide() in mutation.h
  absl::Status Decide(const Mutation& mutation, Lookup lookup, WallTime now,
                      const MutationLimits& limits);
  // Likewise, for a transaction, which goes on after an error and keeps no results. A
  // condition that does not hold is no error, except that of a kRename (kAborted).
  // An error leaves the batch as it was.
  absl::Status Add(const Mutation& mutation, Lookup lookup, WallTime now,
                   const MutationLimits& limits, MutationResult& result);
  // Applies a Patch to the string that is `present`, and keeps its expiry.
  void Edit(uint8_t database, std::string_view key, const KeyState& present,
            std::string patch, const MutationLimits& limits);
  // Adds the effects of a batch that was decided on top of this one.
  void TakeEffectsOf(MutationBatch& later);
  void DropChangesOf(uint8_t database);

  // --- For collections (record/head.h). `present` is the key with the changes so far.
  // A head or a page. It is logged as a patch if that is shorter.
  void Rewrite(Change&& change, const KeyState& present);
  // If the batch has changed the page already, only the size of `present` is used.
  void PatchPage(uint8_t database, std::string_view key,
                 std::string_view present, std::string patch);
  void Delete(uint8_t database, std::string_view key, const KeyState& present);
  // Leaves the pages of a key that is overwritten, if it has any, to an orphan.
  void Orphan(uint8_t database, const KeyState& present);
  void SetTimer(uint8_t database, std::string_view key, const Head& head);
  void Report(const Change& head, ElementChange::Kind kind,
              std::string_view name = {});
  void AddReports(std::string effects);

  // kInvalidArgument: the effects are already far too large for a record.
  absl::Status CheckSize(const MutationLimits& limits) const;

  // About the memory of the effects, which for short keys is mostly overhead.
  size_t held_bytes() const {
    return change_bytes_ + patched_bytes_ + messages_.size() + reports_.size() +
           changes_.size() * (sizeof(Change) + sizeof(Key) + sizeof(size_t));
  }

  // Of the values that it has copied or made, and holds now.
  size_t value_bytes() const;

  // Sets the index of the batch's record. That is the version of everything
  // that the batch changed, also where the result of a later mutation of the
  // batch shows it as the previous entry.
  void SetIndex(uint64_t index);
  std::vector<MutationResult>& results() { return results_; }
  // Drops all effects; the results are `results`.
  void Become(std::vector<MutationResult> results) {
    *this = MutationBatch();
    results_ = std::move(results);
  }
  bool empty() const { return changes_.empty() && messages_.empty(); }
  // In the order in which the keys were first changed. These two are valid until
  // the batch changes.
  absl::Span<const Change> changes() const { return changes_; }
  const Change* Find(uint8_t database, std::string_view key) const;
  bool is_one_change() const {
    return changes_.size() == 1 && messages_.empty() && reports_.empty();
  }
  // False: it only removes data, which is the way out of a volume that they have filled.
  bool adds() const;
  // At least what Need() counts as growth for the heads and pages so far.
  int64_t tree_growth() const;
  size_t report_bytes() const { return reports_.size(); }
  // The kElement effects, the changes, and the messages.
  void ForEachEffect(absl::FunctionRef<void(const RecordView&)> visit) const;
  // The memory of all keys that the batch changes. `lookup` shows them as they
  // were before it.
  MemoryNeed Need(Lookup lookup) const;
  // The value of the kBatch record.
  std::string Encode() const;

 private:
  using Key = std::pair<uint8_t, std::string>;

  KeyState Look(Lookup lookup, uint8_t database, std::string_view key,
                WallTime now) const;
  Change* FindToChange(uint8_t database, std::string_view key);
  void Put(Change&& change);
  // `present` has the expiry that the key shall have.
  void PutPatch(uint8_t database, std::string_view key, const KeyState& present,
                std::string encoded);
  void Count(const Change& change, bool comes);
  void IndexChanges();
  absl::Status Rename(const Mutation& mutation, Lookup lookup, WallTime now,
                      MutationResult& result);

  std::vector<MutationResult> results_;
  // Most transactions change one key, or a head and a path of pages, and should not
  // allocate for that.
  absl::InlinedVector<Change, 4> changes_;
  absl::flat_hash_map<Key, size_t> places_;  // in changes_, unless they are few
  std::string messages_;                     // encoded effects
  std::string reports_;                      // likewise
  int64_t tree_growth_ = 0;                  // in bytes, by Rewrite()
  size_t change_bytes_ =
      0;  // of the keys, and the values or patches to be logged
  size_t patched_bytes_ = 0;  // of the values that are logged as patches
  size_t copied_bytes_ = 0;   // of values, by all mutations so far
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_MUTATION_BATCH_H_
