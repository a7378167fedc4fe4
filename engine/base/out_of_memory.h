// Functions that handle std::bad_alloc. A failed allocation in the library must not end the
// application's process.
#ifndef VIGIL_ENGINE_BASE_OUT_OF_MEMORY_H_
#define VIGIL_ENGINE_BASE_OUT_OF_MEMORY_H_

#include <new>

#include "absl/status/status.h"

namespace vigil {

// Returns the status for a failed allocation. Only the first call allocates, and Engine::Open makes
// that call in advance.
inline const absl::Status& OutOfMemoryError() {
  static const absl::Status* const kOutOfMemory = new absl::Status(
      absl::ResourceExhaustedError("the data do not fit into the memory that this process may "
                                   "have; raise its limit (ulimit -v, ulimit -d)"));
  return *kOutOfMemory;
}

// Runs work(). Returns true if it completed, and false if it threw std::bad_alloc.
template <typename Work>
bool CatchBadAlloc(Work work) {
  try {
    work();
    return true;
  } catch (const std::bad_alloc&) {
    return false;
  }
}

// Returns the status of work(), or kResourceExhausted if work() threw std::bad_alloc. In that case,
// whatever `work` was building may only be destroyed.
template <typename Work>
absl::Status CatchOutOfMemory(Work work) {
  // Create the error first, because there may be no memory for it afterwards.
  const absl::Status& out_of_memory = OutOfMemoryError();
  try {
    return work();
  } catch (const std::bad_alloc&) {
    return out_of_memory;
  }
}

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_OUT_OF_MEMORY_H_
