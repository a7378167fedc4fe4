// FreeExtents: a set of free ranges of addresses, for a best-fit allocator.
//
// Pure: it never touches the memory. Every call takes logarithmic time.
// Errors: none, since destructors call it. An extent that it has no memory to note is lost.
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
  // Removes up to `bytes_max` from the beginning of the smallest extent that
  // has `bytes_min`. Empty: there is none.
  Extent Take(size_t bytes_min, size_t bytes_max);
  // Removes whole pages, up to `bytes_max`. Empty: there are none.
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
  // So that taking and adding an extent does not call malloc.
  std::pmr::unsynchronized_pool_resource nodes_{std::pmr::new_delete_resource()};
  std::pmr::map<uintptr_t, uintptr_t> ends_{&nodes_};             // by begin
  std::pmr::set<std::pair<size_t, uintptr_t>> by_size_{&nodes_};  // size, begin
  std::pmr::set<uintptr_t> with_pages_{&nodes_};  // begins of those with a whole page
  size_t bytes_ = 0;
  size_t page_bytes_ = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_MEMORY_FREE_EXTENTS_H_
