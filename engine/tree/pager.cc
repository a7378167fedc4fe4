#include "engine/tree/pager.h"

#include <vector>

#include "engine/base/reason.h"
#include "engine/tree/page.h"

namespace vigil::engine {

void Pager::FailAsDamaged() {
  Fail(absl::DataLossError(
      "a page of this collection is missing or damaged; nothing was applied. "
      "Delete the key, or restore a backup"));
}

std::string_view Pager::Stored(uint64_t number) {
  if (number == 1 || number == 2) {
    const std::string_view leaf = head.roots[number - 1].leaf;
    return leaf.empty() ? kEmptyLeaf : leaf;
  }
  return head.id == 0 ? std::string_view() : lookup_(PageKey(head.id, number));
}

std::string_view Pager::Read(uint64_t number) {
  const auto dirty = dirty_.find(number);
  const std::string_view page =
      dirty != dirty_.end() ? dirty->second.bytes : Stored(number);
  if (!page.empty()) return page;
  FailAsDamaged();
  return kEmptyLeaf;
}

std::string& Pager::Edit(uint64_t number) {
  constexpr size_t kRoomBytes =
      128;  // so that an insertion does not copy it again
  const auto [dirty, is_first] = dirty_.try_emplace(number);
  DirtyPage& page = dirty->second;
  if (is_first) {
    const std::string_view stored = Stored(number);
    page.stored_bytes = stored.size();
    page.bytes.reserve(stored.size() + kRoomBytes);
    page.bytes.append(stored);
  }
  if (page.bytes.empty()) page.bytes = Read(number);
  return page.bytes;
}

void Pager::Write(uint64_t number, std::string page) {
  const auto [dirty, is_first] = dirty_.try_emplace(number);
  if (is_first) dirty->second.stored_bytes = Stored(number).size();
  dirty->second.bytes.swap(page);
}

uint64_t Pager::Add(std::string page) {
  if (new_pages_left_-- == 0) {
    Fail(WithReason(
        Reason::kTooLarge,
        absl::InvalidArgumentError(
            "the new elements do not fit into a batch; nothing was applied")));
  }
  dirty_[head.next_page].bytes = std::move(page);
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
    if (!dirty_.emplace(number, DirtyPage{std::string(page)}).second)
      return FailAsDamaged();
    ForEachChild(page, [&](uint64_t child) { pending.push_back(child); });
  }
}

void Pager::Finish() {
  for (const auto& [number, page] : dirty_) {
    if (number == 1 || number == 2) {
      head.roots[number - 1].leaf = page.bytes;
    } else {
      head.page_bytes += page.bytes.size() - page.stored_bytes;
    }
  }
}

}  // namespace vigil::engine
