#include "engine/draft/suspended_draft.h"

#include <cassert>
#include <iterator>
#include <utility>

namespace vigil::engine {

void SuspendedDraft::Resume(Draft& draft) {
  assert(draft.empty());
  draft.changes_.TakeFrom(changes_);
  draft.rare_ = std::move(rare_);
  draft.totals_ = totals_;
  draft.revision_ = revision_;
  // A detached change is never visited again, so its later values must stay out of the arena.
  draft.top_ = std::end(draft.arena_);
}

bool SuspendedDraft::Suspend(Draft& draft) {
  assert(!draft.has_savepoint());
  if (draft.rare().changes_databases) return false;
  for (; detached_ < draft.changes_.size(); ++detached_) Detach(draft, draft.changes_[detached_]);
  draft.record_.clear();
  draft.rare().messages.clear();
  bytes_ = draft.held_bytes();
  changes_.TakeFrom(draft.changes_);
  rare_ = std::move(draft.rare_);
  totals_ = draft.totals_;
  revision_ = draft.revision_;
  draft.Clear();
  return true;
}

void SuspendedDraft::Detach(Draft& draft, Draft::Change& change) {
  RecordView& effect = change.effect;
  if (change.exists()) {
    draft.Count(change, Draft::kSubtractFromTotals);
    draft.LogWhole(change);
    draft.Count(change, Draft::kAddToTotals);
  }
  effect.key = draft.rare().keys.emplace_front(effect.key);
  change.stored.cell = nullptr;
}

}  // namespace vigil::engine
