// LargeMemory: the port through which the memory of very large cells is freed.
//
// Returning such memory to the system takes long (a millisecond for 16 MiB). So
// the last user of a cell, a writer or a reader with a pin, does not free the
// memory but hands it over here.
#ifndef VIGIL_ENGINE_MEMORY_LARGE_MEMORY_H_
#define VIGIL_ENGINE_MEMORY_LARGE_MEMORY_H_

#include <cstddef>

namespace vigil::engine {

class LargeMemory {
 public:
  // Smaller blocks are freed at once by their last user, which takes less than
  // 10 microseconds.
  static constexpr size_t kBytesMin = 64 << 10;

  virtual ~LargeMemory() = default;
  // Takes ownership of `memory`, which has `bytes` and came from `operator
  // new`. May be called from any thread, also under a shard's lock.
  // REQUIRES: bytes >= kBytesMin.
  virtual void Give(void* memory, size_t bytes) = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_MEMORY_LARGE_MEMORY_H_
