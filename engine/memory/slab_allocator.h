// SlabAllocator allocates the blocks of a std::deque from a slab.
//
// A queue may allocate and free a million blocks of a few hundred bytes. malloc would keep that
// memory in fragments, and never return it to the system.
//
// Thread-safety: thread-compatible, like the slab. Lifetime: `blocks` must outlive the container.
#ifndef VIGIL_ENGINE_MEMORY_SLAB_ALLOCATOR_H_
#define VIGIL_ENGINE_MEMORY_SLAB_ALLOCATOR_H_

#include <cstddef>
#include <new>

#include "engine/memory/slab.h"

namespace vigil::engine {

// The size of a std::deque's blocks for small elements in libstdc++. Blocks of other sizes come
// from malloc.
struct DequeBlockSizes {
  static constexpr size_t kBytesMax = 512;
  static constexpr size_t kClasses = 1;
  static constexpr size_t ClassOf(size_t) { return 0; }
  static constexpr size_t BytesOf(size_t) { return kBytesMax; }
};
using DequeBlocks = Slab<DequeBlockSizes>;

template <typename T>
class SlabAllocator {
 public:
  using value_type = T;

  explicit SlabAllocator(DequeBlocks& blocks) : blocks_(&blocks) {}
  template <typename U>
  SlabAllocator(const SlabAllocator<U>& other) : blocks_(other.blocks()) {}

  T* allocate(size_t count) {
    const size_t bytes = count * sizeof(T);
    return static_cast<T*>(bytes == DequeBlockSizes::kBytesMax ? blocks_->Allocate(bytes)
                                                               : ::operator new(bytes));
  }
  void deallocate(T* memory, size_t count) {
    const size_t bytes = count * sizeof(T);
    if (bytes == DequeBlockSizes::kBytesMax) {
      blocks_->Free(memory);
    } else {
      ::operator delete(memory);
    }
  }

  DequeBlocks* blocks() const { return blocks_; }
  friend bool operator==(const SlabAllocator&, const SlabAllocator&) = default;

 private:
  DequeBlocks* blocks_;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_MEMORY_SLAB_ALLOCATOR_H_
