// BlockHeap: an allocator for blocks that are too large for a slab. Unlike malloc, it returns free
// memory to the system wherever in the heap it is, and it has one arena for all threads.
//
//   system ─▶ clean ─▶ dirty ─ Allocate ─▶ in use
//               ▲       │  ▲                  │
//               └───────┘  └────── Free ──────┘
//              ReturnIdle
//
// As in jemalloc, free memory is *dirty* while it is resident, and *clean* once it has been
// returned to the system. Allocate() picks the best fit among the dirty extents, so the heap grows
// only if no dirty extent is large enough. Pages that are entirely dirty are *idle*. The remaining
// dirty memory shares pages with live blocks, and can be returned only by moving those blocks
// (SparseAt).
//
// Thread-safety: thread-safe. No system call is made under the heap's lock.
// Lifetime: the destructor unmaps all memory, including blocks that are still in use.
#ifndef VIGIL_ENGINE_MEMORY_BLOCK_HEAP_H_
#define VIGIL_ENGINE_MEMORY_BLOCK_HEAP_H_

#include <atomic>
#include <cstddef>
#include <vector>

#include "engine/concurrency/mutex.h"
#include "engine/memory/free_extents.h"

namespace vigil::engine {

class BlockHeap {
 public:
  // While more than `idle_bytes_max` are idle, the resident size does not grow: whenever Allocate()
  // takes clean memory, it returns the same amount of idle memory to the system.
  explicit BlockHeap(size_t idle_bytes_max);
  ~BlockHeap();
  BlockHeap(const BlockHeap&) = delete;
  BlockHeap& operator=(const BlockHeap&) = delete;

  // Returns a block with the same alignment as `new`. Throws std::bad_alloc if the system has no
  // memory. REQUIRES: bytes > 0.
  void* Allocate(size_t bytes);
  // Frees a block of any size in well under a microsecond. `bytes` must be the allocated size.
  void Free(void* block, size_t bytes);
  // Returns idle memory to the system, until at most `bytes_kept` are left.
  void ReturnIdle(size_t bytes_kept);

  // Returns true if a block is worth moving, because it is next to a hole. The range given by
  // `inner` and `bytes` may omit a small header at either end of the block.
  bool SparseAt(const void* inner, size_t bytes) const;
  // Returns the dirty bytes that are not idle, divided by the bytes in use.
  double fragmentation() const { return fragmentation_; }
  size_t idle_bytes() const { return idle_bytes_; }
  size_t dirty_bytes() const;
  size_t idle_bytes_max() const { return idle_bytes_max_; }
  bool over_idle_max() const { return idle_bytes_ > idle_bytes_max_; }

 private:
  // Returns nullptr if the heap must grow first.
  void* TryAllocate(size_t bytes, bool& was_clean);
  void Grow(size_t bytes);
  // Releases one run of idle pages to the system, and returns its size in bytes.
  size_t ReturnSome(size_t bytes_max);
  size_t WholePages(size_t bytes) const;
  void Publish() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const size_t idle_bytes_max_;
  const size_t page_bytes_;
  mutable Mutex mu_;
  std::vector<Extent> regions_ ABSL_GUARDED_BY(mu_);  // The ranges that mmap returned.
  FreeExtents dirty_ ABSL_GUARDED_BY(mu_);
  FreeExtents clean_ ABSL_GUARDED_BY(mu_);  // whole pages only
  size_t used_bytes_ ABSL_GUARDED_BY(mu_) = 0;
  // Written under mu_, read without it.
  std::atomic<size_t> idle_bytes_{0};
  std::atomic<double> fragmentation_{0};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_MEMORY_BLOCK_HEAP_H_
