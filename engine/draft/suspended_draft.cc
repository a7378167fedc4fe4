#include "engine/draft/suspended_draft.h"

#include <cassert>
#include <iterator>
#include <utility>

#include "engine/record/databases.h"

namespace vigil::engine {

bool SuspendedDraft::Resume(Draft& draft, LockPlan& locks) {
  assert(draft.empty());
  for (const Base& base : bases_) {
    const CellRef stored = locks.FindDeclared(base.database, base.key);
    if (stored.shard == nullptr || StateOf(stored.cell).version != base.version) return false;
  }
  draft.changes_.TakeFrom(changes_);
  draft.rare_ = std::move(rare_);
  draft.totals_ = totals_;
  draft.revision_ = revision_;
  // A detached change is never visited again, so its later values must stay out of the arena.
  draft.top_ = std::end(draft.arena_);
  return true;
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
  // A page needs no base, because each change of a page also changes its collection's key.
  if (effect.database <= kCacheDatabase)
    bases_.push_back({effect.database, effect.key, StateOf(change.stored.cell).version});
  change.stored.cell = nullptr;
}

}  // namespace vigil::engine
