// Slab is an allocator with fixed size classes and no per-object header.
//
// A page holds slots of one size. Compared with malloc this saves a header of 8 bytes and half of
// the rounding for each object. Sparse pages can be emptied by moving the objects that are left on
// them (SparseAt). And the memory comes from the PageSource's huge pages.
//
// Thread-safety: thread-compatible.
// Lifetime: `pool` must outlive the slab. The destructor releases all pages, including pages that
// still hold objects.
#ifndef VIGIL_ENGINE_MEMORY_SLAB_H_
#define VIGIL_ENGINE_MEMORY_SLAB_H_

#include <array>
#include <cstddef>

#include "engine/memory/page_source.h"

namespace vigil::engine {

struct SlabPage;

// The part of a slab that does not depend on the sizes: pages, slots, and lists of pages.
class SlabPages {
 public:
  size_t used_bytes() const { return used_bytes_; }  // The total size of the slots in use.
  size_t page_bytes() const { return pages_ * PageSource::kPageBytes; }
  // The size of a slot in use.
  static size_t SlotBytesAt(const void* slot);
  void Free(void* slot);

  // Sorts the partly filled pages, fullest first, so that Allocate() fills the fullest pages and
  // the others can drain. Releases empty pages.
  void OrderPages();
  // Whether the object in `slot` is worth moving: less than `percent` of its page is in use, and
  // another page, which will be filled first, has a free slot.
  bool SparseAt(const void* slot, unsigned percent) const;

  // The size of a page's header. The slots start at the next cache line.
  static constexpr size_t kHeadBytes = 64;

 protected:
  using Page = SlabPage;

  // `partial` holds, for each size class, the list of pages that have a free slot.
  SlabPages(PageSource& pool, Page** partial, size_t classes)
      : pool_(&pool), partial_(partial), classes_(classes) {}
  ~SlabPages();
  // Takes over the pages of `other`. The caller must already have moved the lists of partly filled
  // pages from `other` to `partial`.
  SlabPages(SlabPages& other, Page** partial);

  void* Allocate(size_t size_class, size_t slot_bytes);

 private:
  static Page* PageOf(const void* slot);
  Page* NewPage(size_t size_class, size_t slot_bytes);
  static void Link(Page* page, Page*& first);  // Inserts `page` at the front of a list.
  void Unlink(Page* page);                     // Removes `page` from its list.
  void ReleasePage(Page* page);

  PageSource* pool_;
  Page** partial_;
  size_t classes_;
  Page* full_ = nullptr;  // The list of full pages, which the destructor must release.
  size_t used_bytes_ = 0;
  size_t pages_ = 0;
};

// `Sizes` defines the size classes:
//   kBytesMax       the largest size
//   kClasses        the number of classes
//   ClassOf(bytes)  the class for objects of `bytes`, from 0
//   BytesOf(class)  the size of its slots, at least 4
// The private base array holds each size class's list of partly filled pages.
template <typename Sizes>
class Slab : private std::array<SlabPage*, Sizes::kClasses>, public SlabPages {
  using Lists = std::array<SlabPage*, Sizes::kClasses>;

 public:
  static constexpr size_t kBytesMax = Sizes::kBytesMax;

  explicit Slab(PageSource& pool) : Lists{}, SlabPages(pool, Lists::data(), Sizes::kClasses) {}
  Slab(Slab&& other) noexcept : Lists(other), SlabPages(other, Lists::data()) {
    static_cast<Lists&>(other).fill(nullptr);
  }
  Slab& operator=(Slab&&) = delete;

  // The size of the best slot for an object of `bytes`.
  // REQUIRES: 0 < bytes <= kBytesMax.
  static size_t SlotBytes(size_t bytes) { return Sizes::BytesOf(Sizes::ClassOf(bytes)); }
  // Allocates a slot. If objects have many sizes, each size class would start a page that stays
  // mostly empty. So while the slab is small, it reuses a free slot that is up to a sixteenth too
  // large before it takes a new page. A large slab always uses the best size class, because its
  // pages fill up, and oversized slots would cost more than they save.
  void* Allocate(size_t bytes) {
    if (void* const slot = TryAllocate(bytes)) return slot;
    const size_t best = Sizes::ClassOf(bytes);
    return SlabPages::Allocate(best, Sizes::BytesOf(best));
  }
  // Like Allocate(), but returns nullptr instead of taking a new page.
  void* TryAllocate(size_t bytes) {
    const size_t best = Sizes::ClassOf(bytes);
    const bool small = page_bytes() < Sizes::kClasses * PageSource::kPageBytes;
    for (size_t i = best; i < Sizes::kClasses; ++i) {
      const size_t slot_bytes = Sizes::BytesOf(i);
      if (i > best && (!small || slot_bytes > bytes + bytes / 16)) break;
      if (Lists::operator[](i) != nullptr) return SlabPages::Allocate(i, slot_bytes);
    }
    return nullptr;
  }
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_MEMORY_SLAB_H_
