// LargeMemory is the allocator interface for large values, the chunks of the log, and other
// buffers.
//
// Returning memory to the system is slow (a millisecond for 16 MiB). So the writer or reader that
// frees a block only hands it back to the allocator, which releases the memory later.
//
// Thread-safety: any thread may call it, also under a shard's lock.
#ifndef VIGIL_ENGINE_MEMORY_LARGE_MEMORY_H_
#define VIGIL_ENGINE_MEMORY_LARGE_MEMORY_H_

#include <cstddef>

namespace vigil::engine {

class LargeMemory {
 public:
  // A value of at least this size is *very large*: copying it or releasing its memory takes more
  // than 10 microseconds.
  static constexpr size_t kBytesMin = 64 << 10;

  virtual ~LargeMemory() = default;
  // Throws std::bad_alloc if the system has no memory, as `new` does.
  virtual void* Allocate(size_t bytes) = 0;
  // `bytes` must be the size that was passed to Allocate().
  virtual void Free(void* memory, size_t bytes) = 0;
  // Like Free(), but for a value. Very large values count towards back-pressure (reclaimer.h).
  virtual void Give(void* memory, size_t bytes) = 0;

  // See the methods of the same names in BlockHeap.
  virtual bool SparseAt(const void* inner, size_t bytes) const = 0;
  virtual double fragmentation() const = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_MEMORY_LARGE_MEMORY_H_
