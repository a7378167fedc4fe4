// Batch: decides several mutations together, and holds their combined effect.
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
#include "engine/record/record.h"

namespace vigil::engine {

class Batch {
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
    // Not empty: this Patch of the stored value is logged instead of `value`.
    std::string patch = {};
    // The stored value, until StateAt() has built `value` from it.
    mutable std::optional<std::string_view> unpatched = {};
  };

  // Decides `mutations` on the keys as `lookup` returns them. What it returns
  // must stay valid as long as this batch. On error there is no effect:
  //   kAborted  a condition did not hold; the message says of which mutation
  //   kInvalidArgument  also: the new values are far too large for a record,
  //                     or would have to be copied too often
  //   others    as Decide() in mutation.h
  absl::Status Decide(absl::Span<const Mutation> mutations, Lookup lookup,
                      WallTime now, const MutationLimits& limits);
  // Decides a single mutation. A condition that does not hold is no error then,
  // except that of a kRename (kAborted).
  absl::Status DecideOne(const Mutation& mutation, Lookup lookup, WallTime now,
                         const MutationLimits& limits);

  // Like DecideOne(), for a transaction, which goes on after an error and keeps
  // no results. An error leaves the batch as it was.
  absl::Status Add(const Mutation& mutation, Lookup lookup, WallTime now,
                   const MutationLimits& limits, MutationResult& result);
  // Adds the effects of a batch that was decided on top of this one.
  void TakeEffectsOf(Batch& later);
  void DropChangesOf(uint8_t database);
  // kInvalidArgument: the effects are already far too large for a record.
  absl::Status CheckSize(const MutationLimits& limits) const;

  // About the memory of the effects, which for short keys is mostly overhead.
  size_t held_bytes() const {
    return change_bytes_ + patched_bytes_ + messages_.size() +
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
    *this = Batch();
    results_ = std::move(results);
  }
  bool empty() const { return changes_.empty() && messages_.empty(); }
  // In the order in which the keys were first changed. These two are valid until
  // the batch changes.
  absl::Span<const Change> changes() const { return changes_; }
  const Change* Find(uint8_t database, std::string_view key) const;
  bool has_messages() const { return !messages_.empty(); }
  // The changes, and then the messages.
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
  void Put(Change change);
  void PutPatch(const Mutation& mutation, const KeyState& present,
                Effect& effect);
  void Count(const Change& change, bool comes);
  void IndexChanges();
  absl::Status Rename(const Mutation& mutation, Lookup lookup, WallTime now,
                      MutationResult& result);

  std::vector<MutationResult> results_;
  // Most transactions change one key, and should not allocate for that.
  absl::InlinedVector<Change, 1> changes_;
  absl::flat_hash_map<Key, size_t> places_;  // in changes_, unless they are few
  std::string messages_;                     // encoded effects
  size_t change_bytes_ =
      0;  // of the keys, and the values or patches to be logged
  size_t patched_bytes_ = 0;  // of the values that are logged as patches
  size_t copied_bytes_ = 0;   // of values, by all mutations so far
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_MUTATION_BATCH_H_
