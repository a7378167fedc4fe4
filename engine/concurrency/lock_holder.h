// LockHolder: a transaction that was seen to hold locks. A plain value.
#ifndef VIGIL_ENGINE_CONCURRENCY_LOCK_HOLDER_H_
#define VIGIL_ENGINE_CONCURRENCY_LOCK_HOLDER_H_

#include <cstdint>

#include "absl/time/time.h"

namespace vigil {

struct LockHolder {
  uint64_t id = 0;            // of one run of its body; never used again
  absl::Duration busy_after;  // how long that run may take
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_LOCK_HOLDER_H_
