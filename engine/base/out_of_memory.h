// What becomes of a failed allocation. It must not end the process, which is the application's.
#ifndef VIGIL_ENGINE_BASE_OUT_OF_MEMORY_H_
#define VIGIL_ENGINE_BASE_OUT_OF_MEMORY_H_

#include <new>

#include "absl/status/status.h"

namespace vigil {

// Only the first call allocates. Engine::Open makes it.
inline const absl::Status& OutOfMemoryError() {
  static const absl::Status* const kOutOfMemory = new absl::Status(
      absl::ResourceExhaustedError("the data do not fit into the memory that this process may "
                                   "have; raise its limit (ulimit -v, ulimit -d)"));
  return *kOutOfMemory;
}

// Runs work(), and returns false if an allocation has failed in it.
template <typename Work>
bool HadMemory(Work work) {
  try {
    work();
    return true;
  } catch (const std::bad_alloc&) {
    return false;
  }
}

// Returns work(), or kResourceExhausted. After that, whatever `work` was
// building may only be destroyed.
template <typename Work>
absl::Status CatchOutOfMemory(Work work) {
  // Made first: afterwards there may be no memory for it.
  const absl::Status& out_of_memory = OutOfMemoryError();
  try {
    return work();
  } catch (const std::bad_alloc&) {
    return out_of_memory;
  }
}

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_OUT_OF_MEMORY_H_
