// Turns a failed allocation into a status. For loading data, whose size no check
// can know in advance.
#ifndef VIGIL_ENGINE_BASE_OUT_OF_MEMORY_H_
#define VIGIL_ENGINE_BASE_OUT_OF_MEMORY_H_

#include <new>

#include "absl/status/status.h"

namespace vigil {

// Returns work(), or kResourceExhausted. After that, whatever `work` was
// building may only be destroyed.
template <typename Work>
absl::Status CatchOutOfMemory(Work work) {
  // Made first: afterwards there may be no memory for it.
  static const absl::Status* const kOutOfMemory =
      new absl::Status(absl::ResourceExhaustedError(
          "the data do not fit into the memory that this process may have; "
          "raise its limit (ulimit -v, ulimit -d)"));
  try {
    return work();
  } catch (const std::bad_alloc&) {
    return *kOutOfMemory;
  }
}

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_OUT_OF_MEMORY_H_
