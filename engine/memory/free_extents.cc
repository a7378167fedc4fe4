#include "engine/memory/free_extents.h"

#include <algorithm>
#include <iterator>

#include "engine/base/out_of_memory.h"

namespace vigil::engine {

Extent FreeExtents::PagesIn(Extent extent) const {
  const uintptr_t begin = (extent.begin + page_mask_) & ~page_mask_;
  return {begin, std::max(begin, extent.end & ~page_mask_)};
}

void FreeExtents::Insert(Extent extent) {
  if (extent.empty()) return;
  const Extent pages = PagesIn(extent);
  bytes_ += extent.bytes();
  page_bytes_ += pages.bytes();
  const bool noted = CatchBadAlloc([&] {
    ends_.emplace(extent.begin, extent.end);
    by_size_.emplace(extent.bytes(), extent.begin);
    if (!pages.empty()) with_pages_.insert(extent.begin);
  });
  if (!noted) Erase(extent);
}

void FreeExtents::Erase(Extent extent) {
  if (extent.empty()) return;
  ends_.erase(extent.begin);
  by_size_.erase({extent.bytes(), extent.begin});
  const Extent pages = PagesIn(extent);
  if (!pages.empty()) with_pages_.erase(extent.begin);
  bytes_ -= extent.bytes();
  page_bytes_ -= pages.bytes();
}

void FreeExtents::Add(Extent extent) {
  Extent before{extent.begin, extent.begin};
  Extent after{extent.end, extent.end};
  const auto next = ends_.lower_bound(extent.end);
  if (next != ends_.end() && next->first == extent.end) after.end = next->second;
  if (next != ends_.begin() && std::prev(next)->second == extent.begin)
    before.begin = std::prev(next)->first;
  Erase(before);
  Erase(after);
  Insert({before.begin, after.end});
}

Extent FreeExtents::Take(size_t bytes_min, size_t bytes_max) {
  const auto best = by_size_.lower_bound({bytes_min, 0});
  if (best == by_size_.end()) return {};
  const Extent whole{best->second, best->second + best->first};
  const uintptr_t cut = whole.begin + std::min(whole.bytes(), bytes_max);
  Erase(whole);
  Insert({cut, whole.end});
  return {whole.begin, cut};
}

Extent FreeExtents::TakePages(size_t bytes_max) {
  if (with_pages_.empty()) return {};
  const uintptr_t begin = *with_pages_.rbegin();
  const Extent whole{begin, ends_.find(begin)->second};
  Extent pages = PagesIn(whole);
  pages.begin = pages.end - std::min(pages.bytes(), bytes_max);
  Erase(whole);
  Insert({whole.begin, pages.begin});
  Insert({pages.end, whole.end});
  return pages;
}

size_t FreeExtents::BytesOverlapping(Extent range) const {
  size_t bytes = 0;
  for (auto it = ends_.lower_bound(range.end); it != ends_.begin();) {
    if ((--it)->second <= range.begin) break;
    bytes += it->second - it->first;
  }
  return bytes;
}

}  // namespace vigil::engine
