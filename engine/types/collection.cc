#include "engine/types/collection.h"

#include <utility>

namespace vigil::engine {

void Collection::set_metadata(std::string_view bytes) {
  if (bytes == metadata()) return;
  pages_.head.metadata = new_metadata_.emplace(bytes).view();
  changed_ = true;
}

void Collection::CopyFrom(Collection& source) {
  pages_.CopyFrom(source.pages_);
  set_metadata(std::exchange(pages_.head.metadata, {}));
  expires_at_ = source.expires_at_;
}

void Collection::Report(const ElementEffect& change) {
  // Report nothing if the change has failed, for example because the element was too large.
  if (!pages_.ok()) return;
  if (reports_ == Reports::kNone && !existed_) EmitKind(ElementChange::Kind::kCreated);
  if (reports_ == Reports::kOneForAll) return;
  EmitReport(change);
  reports_ = Reports::kEach;
  reported_ = true;
  const size_t bytes = 3 * run_.draft().report_bytes();
  if (bytes < run_.limits().entry_bytes_max || bytes < run_.workspace().RecordBytesMax()) return;
  DropReports();
  reports_ = Reports::kOneForAll;
}

void Collection::Save() {
  Draft& draft = run_.draft();
  const KeyRef& key = pages_.key();
  const bool has_new_timer = due() != stored_due_;
  const bool has_new_head = changed_ || pages_.changed() || has_new_timer;
  if (!(has_new_head || pages_.patched() || reported_) || (is_empty() && !existed_)) {
    if (reports_ == Reports::kEach) DropReports();
    if (!origin_.replaces || !run_.workspace().Read(key).exists) return;
  } else {
    if (reports_ == Reports::kOneForAll) EmitKind(ElementChange::Kind::kReplaced);
    if (reports_ == Reports::kNone && !existed_) EmitKind(ElementChange::Kind::kCreated);
    if (has_new_timer) [[unlikely]] {
      pages_.Id();
      draft.SetTimer(key, pages_.head);
    }
    if (has_new_head || !pages_.patched()) SaveHead();
    if (!is_empty()) return;
  }
  if (run_.Orphan(key)) draft.Delete(key);
}

[[gnu::noinline, gnu::flatten]] void Collection::SaveHead() {
  // A head (the value stored under the collection's own key) up to this size is logged whole, which
  // is cheaper than computing a diff. This is about the size of a head without inline elements.
  constexpr size_t kLoggedWholeBytesMax = 96;
  pages_.Unpatch();
  Head& head = pages_.head;
  if (head.page_bytes == 0 && due() == WallTime{}) head.id = 0;
  SmallBuffer<2048> encoded;
  head.EncodeTo(encoded);
  Draft& draft = run_.draft();
  if (existed_ && encoded.size() > kLoggedWholeBytesMax)
    return draft.Rewrite(pages_.key(), encoded.view(), expires_at_);
  // Free the pages of any expired or replaced collection that the key still holds.
  if (!existed_ && !run_.Orphan(pages_.key())) return;
  draft.Put(pages_.key(), encoded.view(), expires_at_, type());
}

}  // namespace vigil::engine
