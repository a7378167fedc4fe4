#include "engine/tree/pager.h"

#include <vector>

#include "engine/base/reason.h"
#include "engine/record/page.h"

namespace vigil::engine {

void Pager::FailAsDamaged() {
  Fail(absl::DataLossError(
      "a page of this collection is missing or damaged; nothing was applied. "
      "Delete the key, or restore a backup"));
}

std::string& Pager::DirtyPage::Materialize() {
  if (patch.empty()) return bytes;
  bytes.reserve(stored.bytes.size() + patch.size());
  Patch(patch).ApplyTo(bytes.append(stored.bytes));
  patch.clear();
  return bytes;
}

Pager::StoredPage Pager::Stored(uint64_t number) {
  if (number == 1 || number == 2) {
    const std::string_view leaf = head.roots[number - 1].leaf;
    return {leaf.empty() ? kEmptyLeaf : leaf};
  }
  if (head.id == 0) return {};
  auto& [cached, page] = cache_[number % cache_.size()];
  if (std::exchange(cached, number) != number)
    page = lookup_(PageKey(head.id, number));
  return page;
}

std::string_view Pager::Read(uint64_t number) {
  const auto dirty = dirty_.find(number);
  const std::string_view page = dirty != dirty_.end()
                                    ? dirty->second.Materialize()
                                    : Stored(number).bytes;
  if (!page.empty()) return page;
  FailAsDamaged();
  return kEmptyLeaf;
}

size_t Pager::Edit(uint64_t number, const Patch::Edit& edit) {
  const size_t size = Read(number).size();
  const size_t removed = edit.removed.value_or(edit.bytes.size());
  if (edit.offset + removed > size) FailAsDamaged();
  if (!status_.ok()) return size;
  const auto [dirty, is_first] = dirty_.try_emplace(number);
  DirtyPage& page = dirty->second;
  if (is_first) {
    page.stored = Stored(number);
    page.patch = Patch::Encode(page.stored.version, edit);
  } else {
    page.bytes.replace(edit.offset, removed, edit.bytes);
  }
  return size - removed + edit.bytes.size();
}

void Pager::Write(uint64_t number, std::string page) {
  const auto [dirty, is_first] = dirty_.try_emplace(number);
  if (is_first) dirty->second.stored = Stored(number);
  dirty->second.patch.clear();
  dirty->second.bytes.swap(page);
}

uint64_t Pager::Add(std::string page) {
  if (new_pages_left_-- == 0) {
    Fail(WithReason(
        Reason::kTooLarge,
        absl::InvalidArgumentError(
            "the new elements do not fit into a batch; nothing was applied")));
  }
  dirty_[head.next_page] = {.bytes = std::move(page)};
  return head.next_page++;
}

void Pager::CopyFrom(Pager& source) {
  head = source.head;
  head.id = head.page_bytes = 0;
  std::vector<uint64_t> pending;
  for (size_t i = 0; i < head.roots.size(); ++i)
    pending.push_back(head.roots[i].page != 0 ? head.roots[i].page : i + 1);
  while (!pending.empty()) {
    const uint64_t number = pending.back();
    pending.pop_back();
    const std::string_view page = source.Read(number);
    if (!dirty_.emplace(number, DirtyPage{.bytes = std::string(page)}).second)
      return FailAsDamaged();
    ForEachChild(page, [&](uint64_t child) { pending.push_back(child); });
  }
}

void Pager::Finish() {
  for (auto& [number, page] : dirty_) {
    if (number == 1 || number == 2) {
      head.roots[number - 1].leaf = page.Materialize();
    } else {
      const size_t before = page.stored.bytes.size();
      head.page_bytes -= before;
      head.page_bytes += page.patch.empty()
                             ? page.bytes.size()
                             : Patch(page.patch).SizeAfter(before);
    }
  }
}

}  // namespace vigil::engine
