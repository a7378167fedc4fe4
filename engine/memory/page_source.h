// PageSource is the interface through which slabs allocate and free their pages.
#ifndef VIGIL_ENGINE_MEMORY_PAGE_SOURCE_H_
#define VIGIL_ENGINE_MEMORY_PAGE_SOURCE_H_

#include <cstddef>

namespace vigil::engine {

class PageSource {
 public:
  // Pages are aligned to their size, so masking an address yields its page. Pages are large enough
  // that their unused ends are below 1 %. They are small enough that a size class with a single
  // object wastes little, since untouched memory costs nothing.
  static constexpr size_t kPageBytes = 16 << 10;

  virtual ~PageSource() = default;
  // Throws std::bad_alloc if the system has no memory, as `new` does.
  virtual void* Take() = 0;
  virtual void Give(void* page) = 0;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_MEMORY_PAGE_SOURCE_H_
