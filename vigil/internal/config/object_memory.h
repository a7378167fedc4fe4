// The default of Options::max_object_memory.
//
// Pure.
#ifndef VIGIL_INTERNAL_CONFIG_OBJECT_MEMORY_H_
#define VIGIL_INTERNAL_CONFIG_OBJECT_MEMORY_H_

#include <cstddef>

namespace vigil {

// Returns the memory limit for shared objects. The arguments are the options of the same names.
inline size_t ObjectBytesMax(size_t max_object_memory, size_t max_memory) {
  if (max_object_memory != 0) return max_object_memory;
  return max_memory == 0 ? size_t{64} << 20 : max_memory / 4;
}

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONFIG_OBJECT_MEMORY_H_
