// A SuspendedDraft holds the changes of a Draft while no shard is locked, so that a later Draft can
// continue them. A client's transaction uses it between two steps, which are separate requests.
//
//   Draft ─ Suspend() ─▶ SuspendedDraft ─ Resume() ─▶ another Draft ─ Suspend() ─▶ ...
//
// Each change owns its key and its whole value, and refers to no stored cell, because cells move
// while their shard is unlocked. So a draft that was resumed can be read and changed, but must not
// be committed. Reports and published messages are dropped.
//
// Time: Suspend() takes as long as copying the values that the draft has changed for the first time.
// Resume() looks up each changed key, but no page of a collection.
// Pure, except that it accesses the shards. Thread-compatible.
#ifndef VIGIL_ENGINE_DRAFT_SUSPENDED_DRAFT_H_
#define VIGIL_ENGINE_DRAFT_SUSPENDED_DRAFT_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "engine/base/small_vector.h"
#include "engine/draft/draft.h"
#include "engine/draft/lock_plan.h"

namespace vigil::engine {

class SuspendedDraft {
 public:
  // Moves the changes into `draft`. Returns false, and changes nothing, if a changed key is not
  // declared in `locks`, or if its stored version is not the one from before its first change.
  // REQUIRES: `draft` is empty and uses `locks`. An equal version means an equal value, so the log
  // has not been replaced since Suspend().
  [[nodiscard]] bool Resume(Draft& draft, LockPlan& locks);
  // Takes the changes of `draft`, which is empty afterwards. Returns false, and takes nothing, if
  // they include an internal key that describes whole databases (Draft::PutOwn).
  // REQUIRES: this object is new, or was resumed into `draft`. The draft has no savepoint.
  [[nodiscard]] bool Suspend(Draft& draft);

  // Estimates the memory that the changes take.
  size_t bytes() const { return sizeof(*this) + bytes_; }

 private:
  // The stored state on which the changes of a key, and of its collection's pages, are based.
  struct Base {
    uint8_t database = 0;
    std::string_view key;  // Points into rare_->keys.
    uint64_t version = 0;
  };

  void Detach(Draft& draft, Draft::Change& change);

  SmallVector<Draft::Change, Draft::kUnindexedMax> changes_;
  std::unique_ptr<Draft::Rare> rare_;
  Draft::Totals totals_;
  uint64_t revision_ = 0;
  std::vector<Base> bases_;
  size_t detached_ = 0;  // The changes before this index have been through Detach().
  size_t bytes_ = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_DRAFT_SUSPENDED_DRAFT_H_
