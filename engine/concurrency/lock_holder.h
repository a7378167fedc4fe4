// LockHolder describes a transaction that was observed to hold locks.
#ifndef VIGIL_ENGINE_CONCURRENCY_LOCK_HOLDER_H_
#define VIGIL_ENGINE_CONCURRENCY_LOCK_HOLDER_H_

#include <cstdint>

#include "absl/time/time.h"

namespace vigil {

struct LockHolder {
  uint64_t id = 0;  // Identifies one run of the transaction's body. Never reused.
  // How long the run may hold its locks before the node counts as busy. A node that stays busy
  // counts as down (replication/watchdog.h).
  absl::Duration busy_after;
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_LOCK_HOLDER_H_
