// LargeMemory: the port through which large cells, the chunks of the log and
// other buffers get their memory.
//
// Returning memory to the system takes long (a millisecond for 16 MiB). So the
// last user of a block, a writer or a reader with a pin, only hands it over.
//
// Thread-safety: any thread may call it, also under a shard's lock.
#ifndef VIGIL_ENGINE_MEMORY_LARGE_MEMORY_H_
#define VIGIL_ENGINE_MEMORY_LARGE_MEMORY_H_

#include <cstddef>

namespace vigil::engine {

class LargeMemory {
 public:
  // From here on a value is very large: to copy it, or to return its memory,
  // takes more than 10 microseconds.
  static constexpr size_t kBytesMin = 64 << 10;

  virtual ~LargeMemory() = default;
  // Throws std::bad_alloc if the system has no memory, as `new` does.
  virtual void* Allocate(size_t bytes) = 0;
  // `bytes`: as allocated.
  virtual void Free(void* memory, size_t bytes) = 0;
  // Free() for the memory of a value. Very large ones are counted.
  virtual void Give(void* memory, size_t bytes) = 0;

  // As in BlockHeap.
  virtual bool SparseAt(const void* inner, size_t bytes) const = 0;
  virtual double fragmentation() const = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_MEMORY_LARGE_MEMORY_H_
