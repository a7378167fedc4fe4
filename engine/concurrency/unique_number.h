// UniqueNumber: numbers that identify something among all nodes of this process.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_ENGINE_CONCURRENCY_UNIQUE_NUMBER_H_
#define VIGIL_ENGINE_CONCURRENCY_UNIQUE_NUMBER_H_

#include <atomic>
#include <cstdint>

namespace vigil {

// Returns a positive number that no earlier call has returned. The number depends on what else the
// process has done, so only compare it for equality.
inline uint64_t UniqueNumber() {
  static constinit std::atomic<uint64_t> last{0};
  return last.fetch_add(1, std::memory_order_relaxed) + 1;
}

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_UNIQUE_NUMBER_H_
