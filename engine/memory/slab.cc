#include "engine/memory/slab.h"

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <utility>
#include <vector>

#include "engine/memory/poison.h"

namespace vigil::engine {

// The header of a page. Freed slots form a list, in which each slot holds the offset of the next.
struct SlabPage {
  SlabPage* previous;
  SlabPage* next;
  uint16_t size_class;
  uint16_t live;      // The number of slots in use.
  uint16_t capacity;  // The total number of slots.
  uint16_t fresh;     // The index of the first slot that was never used.
  uint16_t slot_bytes;
  uint32_t free_slot;  // The offset of the first freed slot, or 0 if there is none.

  char* At(size_t offset) { return reinterpret_cast<char*>(this) + offset; }
};

SlabPages::SlabPages(SlabPages& other, Page** partial)
    : pool_(other.pool_),
      partial_(partial),
      classes_(other.classes_),
      full_(std::exchange(other.full_, nullptr)),
      used_bytes_(std::exchange(other.used_bytes_, 0)),
      pages_(std::exchange(other.pages_, 0)) {}

SlabPages::~SlabPages() {
  const auto give = [this](Page* page) {
    while (page != nullptr) ReleasePage(std::exchange(page, page->next));
  };
  for (size_t i = 0; i < classes_; ++i) give(partial_[i]);
  give(full_);
}

SlabPages::Page* SlabPages::PageOf(const void* slot) {
  const auto address = reinterpret_cast<uintptr_t>(slot);
  return reinterpret_cast<Page*>(address & ~(PageSource::kPageBytes - 1));
}

void SlabPages::Link(Page* page, Page*& first) {
  page->previous = nullptr;
  page->next = first;
  if (first != nullptr) first->previous = page;
  first = page;
}

void SlabPages::Unlink(Page* page) {
  if (page->next != nullptr) page->next->previous = page->previous;
  if (page->previous != nullptr) {
    page->previous->next = page->next;
  } else if (full_ == page) {
    full_ = page->next;
  } else {
    partial_[page->size_class] = page->next;
  }
}

SlabPages::Page* SlabPages::NewPage(size_t size_class, size_t slot_bytes) {
  static_assert(sizeof(Page) <= kHeadBytes);
  Page* page = static_cast<Page*>(pool_->Take());
  page->size_class = static_cast<uint16_t>(size_class);
  page->slot_bytes = static_cast<uint16_t>(slot_bytes);
  page->live = 0;
  page->capacity = static_cast<uint16_t>((PageSource::kPageBytes - kHeadBytes) / slot_bytes);
  page->fresh = 0;
  page->free_slot = 0;
  ASAN_POISON_MEMORY_REGION(page->At(kHeadBytes), PageSource::kPageBytes - kHeadBytes);
  ++pages_;
  Link(page, partial_[size_class]);
  return page;
}

void* SlabPages::Allocate(size_t size_class, size_t slot_bytes) {
  Page* page = partial_[size_class];
  if (page == nullptr) page = NewPage(size_class, slot_bytes);
  char* slot = nullptr;
  if (page->free_slot != 0) {
    slot = page->At(page->free_slot);
    ASAN_UNPOISON_MEMORY_REGION(slot, slot_bytes);
    std::memcpy(&page->free_slot, slot, sizeof page->free_slot);
  } else {
    slot = page->At(kHeadBytes + page->fresh++ * slot_bytes);
    ASAN_UNPOISON_MEMORY_REGION(slot, slot_bytes);
  }
  used_bytes_ += slot_bytes;
  if (++page->live == page->capacity) {
    Unlink(page);
    Link(page, full_);
  }
  return slot;
}

size_t SlabPages::SlotBytesAt(const void* slot) { return PageOf(slot)->slot_bytes; }

void SlabPages::Free(void* slot) {
  Page* const page = PageOf(slot);
  const size_t slot_bytes = page->slot_bytes;
  used_bytes_ -= slot_bytes;
  if (page->live == page->capacity) {
    Unlink(page);
    Link(page, partial_[page->size_class]);
  }
  std::memcpy(slot, &page->free_slot, sizeof page->free_slot);
  ASAN_POISON_MEMORY_REGION(slot, slot_bytes);
  page->free_slot = static_cast<uint32_t>(static_cast<char*>(slot) - page->At(0));
  // An empty page is kept until the next OrderPages() if no other page of its class has a free
  // slot. Otherwise setting and deleting one key in turn would allocate and release a page each
  // time.
  if (--page->live == 0 && (page->next != nullptr || page->previous != nullptr)) {
    Unlink(page);
    ReleasePage(page);
  }
}

void SlabPages::ReleasePage(Page* page) {
  ASAN_UNPOISON_MEMORY_REGION(page, PageSource::kPageBytes);
  pool_->Give(page);
  --pages_;
}

void SlabPages::OrderPages() {
  // The counts are copied, so that sorting does not read the page headers repeatedly.
  std::vector<std::pair<uint16_t, Page*>> pages;
  for (size_t i = 0; i < classes_; ++i) {
    pages.clear();
    for (Page* page = partial_[i]; page != nullptr; page = page->next)
      pages.emplace_back(page->live, page);
    std::sort(pages.begin(), pages.end());
    partial_[i] = nullptr;
    for (const auto& [live, page] : pages) {
      if (live > 0) {
        Link(page, partial_[i]);
      } else {
        ReleasePage(page);
      }
    }
  }
}

bool SlabPages::SparseAt(const void* slot, unsigned percent) const {
  const Page* const page = PageOf(slot);
  const Page* const first = partial_[page->size_class];
  return page->live * 100u < page->capacity * percent && page != first && first != nullptr;
}

}  // namespace vigil::engine
