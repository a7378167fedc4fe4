// FreeExtents: a set of free ranges of addresses, for a best-fit allocator.
//
// Pure: it never touches the memory. Every call takes logarithmic time.
// Errors: no method throws, because destructors call them. If there is no memory to record an
// extent, the extent is leaked.
// Thread-safety: thread-compatible.
// Invariant: no two extents are adjacent; Add() coalesces them.
#ifndef VIGIL_ENGINE_MEMORY_FREE_EXTENTS_H_
#define VIGIL_ENGINE_MEMORY_FREE_EXTENTS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory_resource>
#include <set>
#include <utility>

namespace vigil::engine {

struct Extent {
  uintptr_t begin = 0;
  uintptr_t end = 0;

  size_t bytes() const { return end - begin; }
  bool empty() const { return begin == end; }
};

class FreeExtents {
 public:
  // `page_bytes`: the size of the system's pages, a power of two.
  explicit FreeExtents(size_t page_bytes) : page_mask_(page_bytes - 1) {}

  // REQUIRES: no part of `extent` is in the set.
  void Add(Extent extent);
  // Finds the smallest extent of at least `bytes_min`, and removes and returns up to `bytes_max`
  // from its start. Returns an empty extent if no extent is large enough.
  Extent Take(size_t bytes_min, size_t bytes_max);
  // Removes and returns up to `bytes_max` of whole pages. The result is empty if no page is free.
  // REQUIRES: `bytes_max` is a multiple of the size of a page.
  Extent TakePages(size_t bytes_max);

  // The size of the extents that overlap `range`.
  size_t BytesOverlapping(Extent range) const;
  size_t bytes() const { return bytes_; }
  // The part of bytes() that is whole pages.
  size_t page_bytes() const { return page_bytes_; }

 private:
  Extent PagesIn(Extent extent) const;
  void Insert(Extent extent);
  void Erase(Extent extent);

  const uintptr_t page_mask_;
  // A pool for the containers' nodes, so that taking or adding an extent does not call malloc.
  std::pmr::unsynchronized_pool_resource nodes_{std::pmr::new_delete_resource()};
  std::pmr::map<uintptr_t, uintptr_t> ends_{&nodes_};  // Maps each extent's begin to its end.
  std::pmr::set<std::pair<size_t, uintptr_t>> by_size_{&nodes_};  // Each extent's size and begin.
  // The begin of each extent that contains a whole page.
  std::pmr::set<uintptr_t> with_pages_{&nodes_};
  size_t bytes_ = 0;
  size_t page_bytes_ = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_MEMORY_FREE_EXTENTS_H_
