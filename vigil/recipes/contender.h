// Contender: one call of Lock::Acquire.
//
// Thread-safety: thread-compatible. Lifetime: the keys outlive it.
#ifndef VIGIL_RECIPES_CONTENDER_H_
#define VIGIL_RECIPES_CONTENDER_H_

#include <atomic>
#include <cstdint>
#include <optional>

#include "absl/status/statusor.h"
#include "engine/base/clock.h"
#include "engine/base/signal.h"
#include "vigil/recipes/lease.h"
#include "vigil/recipes/lock_keys.h"

namespace vigil::recipes {

struct Grant {
  uint64_t token;
  Lease lease;
};

class Contender {
 public:
  explicit Contender(const LockKeys& keys)
      : keys_(keys),
        deadline_(clock_.Mono() + keys.options().wait),
        waiter_(deadline_) {}

  absl::StatusOr<Grant> Run();

 private:
  absl::StatusOr<Grant> Attempt();
  // Returns the version of the heartbeat at which the lock may be taken.
  absl::StatusOr<uint64_t> AwaitHolder();

  const LockKeys& keys_;
  const SystemClock clock_{};
  const MonoTime deadline_;
  LockWaiter waiter_;
  Signal wake_;
  std::atomic<bool> cancelled_ = false;
  std::optional<Subscription> heartbeats_;
};

}  // namespace vigil::recipes

#endif  // VIGIL_RECIPES_CONTENDER_H_
