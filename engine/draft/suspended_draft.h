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
// Resume() takes constant time.
// Pure, except that it accesses the shards. Thread-compatible.
#ifndef VIGIL_ENGINE_DRAFT_SUSPENDED_DRAFT_H_
#define VIGIL_ENGINE_DRAFT_SUSPENDED_DRAFT_H_

#include <cstddef>
#include <cstdint>
#include <memory>

#include "engine/base/small_vector.h"
#include "engine/draft/draft.h"

namespace vigil::engine {

class SuspendedDraft {
 public:
  // Moves the changes into `draft`, whose transaction need declare only the keys that it uses.
  // REQUIRES: `draft` is empty, and the shards of the earlier drafts are locked. No stored key that
  // those drafts have read has changed since (read_set.h), because the changes of a collection rely
  // on its other pages.
  void Resume(Draft& draft);
  // Takes the changes of `draft`, which is empty afterwards. Returns false, and takes nothing, if
  // they include an internal key that describes whole databases (Draft::PutOwn).
  // REQUIRES: this object is new, or was resumed into `draft`. The draft has no savepoint.
  [[nodiscard]] bool Suspend(Draft& draft);

  // Estimates the memory that the changes take.
  size_t bytes() const { return sizeof(*this) + bytes_; }

 private:
  static void Detach(Draft& draft, Draft::Change& change);

  SmallVector<Draft::Change, Draft::kUnindexedMax> changes_;
  std::unique_ptr<Draft::Rare> rare_;
  Draft::Totals totals_;
  uint64_t revision_ = 0;
  size_t detached_ = 0;  // The changes before this index have been through Detach().
  size_t bytes_ = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_DRAFT_SUSPENDED_DRAFT_H_
