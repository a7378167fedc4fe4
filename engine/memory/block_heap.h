// BlockHeap: an allocator for blocks that are too large for a slab. Unlike
// malloc, it returns free memory to the system wherever in the heap it is, and
// it has one arena for all threads.
//
//   system ─▶ clean ─▶ dirty ─ Allocate ─▶ in use
//               ▲       │  ▲                  │
//               └───────┘  └────── Free ──────┘
//              ReturnIdle
//
// As in jemalloc, free memory is *dirty* while it is resident, and *clean* once
// the system has it back. A block is the best fit among the dirty extents, so
// the heap grows only if none is large enough. Whole dirty pages are *idle*.
// The rest of the dirty memory shares its pages with blocks in use; only moving
// those frees it (SparseAt).
//
// Thread-safety: thread-safe. No system call is made under its lock.
// Lifetime: its destructor unmaps everything, also blocks in use.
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
  // While more than `idle_bytes_max` are idle the heap does not grow: for the
  // clean memory that Allocate() takes, it returns as much idle memory.
  explicit BlockHeap(size_t idle_bytes_max);
  ~BlockHeap();
  BlockHeap(const BlockHeap&) = delete;
  BlockHeap& operator=(const BlockHeap&) = delete;

  // Aligned like `new`, and like it throws std::bad_alloc if the system has no
  // memory. REQUIRES: bytes > 0.
  void* Allocate(size_t bytes);
  // Takes well under a microsecond, whatever the size. `bytes`: as allocated.
  void Free(void* block, size_t bytes);
  // Returns idle memory to the system, until at most `bytes_kept` are left.
  void ReturnIdle(size_t bytes_kept);

  // Whether a block is worth moving, because it lies beside a hole. `inner` and
  // `bytes` may leave out a header at either end.
  bool SparseAt(const void* inner, size_t bytes) const;
  // Dirty memory that is not idle, for each byte in use.
  double fragmentation() const { return fragmentation_; }
  size_t idle_bytes() const { return idle_bytes_; }
  size_t dirty_bytes() const;
  size_t idle_bytes_max() const { return idle_bytes_max_; }
  bool over_idle_max() const { return idle_bytes_ > idle_bytes_max_; }

 private:
  // nullptr: the heap must grow first.
  void* TryAllocate(size_t bytes, bool& was_clean);
  void Grow(size_t bytes);
  // Returns one run of idle pages, and says how many bytes it had.
  size_t ReturnSome(size_t bytes_max);
  size_t WholePages(size_t bytes) const;
  void Publish() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const size_t idle_bytes_max_;
  const size_t page_bytes_;
  mutable Mutex mu_;
  std::vector<Extent> regions_ ABSL_GUARDED_BY(mu_);  // as the system gave them
  FreeExtents dirty_ ABSL_GUARDED_BY(mu_);
  FreeExtents clean_ ABSL_GUARDED_BY(mu_);  // whole pages only
  size_t used_bytes_ ABSL_GUARDED_BY(mu_) = 0;
  // Written under mu_, read without it.
  std::atomic<size_t> idle_bytes_{0};
  std::atomic<double> fragmentation_{0};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_MEMORY_BLOCK_HEAP_H_
