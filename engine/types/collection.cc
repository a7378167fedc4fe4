#include "engine/types/collection.h"

#include <utility>

#include "engine/record/databases.h"

namespace vigil::engine {

Collection::Collection(RuleStore& store, const Origin& origin,
                       const KeyState& state, const MutationLimits& limits,
                       uint64_t random)
    : store_(store),
      origin_(origin),
      existed_(state.exists),
      expires_at_(state.expires_at),
      pager_(
          Head::Decode(state.value),
          [this](std::string_view key) {
            const KeyState page =
                store_.Find(PageDatabaseOf(origin_.database), key);
            return Pager::StoredPage{page.value, page.version};
          },
          limits.page_bytes_max, random, limits.batch_bytes_max()),
      stored_due_(due()),
      report_bytes_max_(origin.replaces ? 0 : limits.batch_bytes_max() / 3) {}

void Collection::set_metadata(std::string bytes) {
  if (bytes != metadata())
    pager_.head.metadata = new_metadata_.emplace(std::move(bytes));
}

void Collection::CopyFrom(Collection& source) {
  pager_.CopyFrom(source.pager_);
  expires_at_ = source.expires_at_;
}

void Collection::Report(const ElementEffect& change) {
  if (report_bytes_max_ == 0) return;
  AppendElementEffect({.expires_at = expires_at_,
                       .key = origin_.key,
                       .database = origin_.database,
                       .value_type = type()},
                      change, reports_);
  if (reports_.size() <= report_bytes_max_) return;
  reports_.clear();
  report_bytes_max_ = 0;
}

void Collection::Seal() {
  if (pager_.dirty().empty() && reports_.empty() && !new_metadata_ &&
      due() == stored_due_)
    return;
  if (is_empty() && !existed_) return;
  pager_.Finish();
  Head& head = pager_.head;
  const bool has_pages = head.page_bytes != 0 || due() != WallTime{};
  if (has_pages && head.id == 0)
    head.id = store_.NewCollectionId(origin_.database, origin_.key);
  Head sealed = head;
  if (!has_pages) sealed.id = 0;
  sealed_ = sealed.Encode();
}

bool Collection::SaveTo(MutationBatch& batch) {
  const auto present = [&] {
    return store_.Find(origin_.database, origin_.key);
  };
  const bool deletes = origin_.replaces && present().exists;
  if (deletes) batch.Delete(origin_.database, origin_.key, present());
  if (sealed_.empty()) return deletes;

  SavePages(batch);
  MutationBatch::Change head{.database = origin_.database,
                             .key = std::string(origin_.key),
                             .exists = true,
                             .value = std::move(sealed_),
                             .expires_at = expires_at_,
                             .type = type()};
  if (batch.report_bytes() + reports_.size() >= report_bytes_max_) {
    reports_.clear();
    batch.Report(head, ElementChange::Kind::kReplaced);
  } else if (!existed_) {
    batch.Report(head, ElementChange::Kind::kCreated);
  }
  batch.AddReports(std::move(reports_));
  batch.Rewrite(std::move(head), present());
  if (is_empty()) batch.Delete(origin_.database, origin_.key, present());
  return true;
}

void Collection::SavePages(MutationBatch& batch) {
  const uint8_t database = PageDatabaseOf(origin_.database);
  for (auto& [number, page] : pager_.dirty()) {
    const bool is_new = page.stored.bytes.empty();
    if (number < Head::kFirstPage || (is_new && page.bytes.empty())) continue;
    std::string key = PageKey(pager_.head.id, number);
    if (!page.patch.empty()) {
      batch.PatchPage(database, key, page.stored.bytes, std::move(page.patch));
      continue;
    }
    const KeyState present = is_new ? KeyState{} : store_.Find(database, key);
    batch.Rewrite({.database = database,
                   .key = std::move(key),
                   .exists = !page.bytes.empty(),
                   .value = std::move(page.bytes)},
                  present);
  }
  if (due() != stored_due_)
    batch.SetTimer(origin_.database, origin_.key, pager_.head);
}

}  // namespace vigil::engine
