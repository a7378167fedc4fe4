// Contender: one call of Lock::Acquire.
//
// A lock without keys is free, unless a flush has removed them under a living holder. The key
// lock:grace tells the two apart, because a flush removes it, too. Whoever misses it creates
// it, lets one ttl pass, as in the grace period of an NFS server, and writes that ttl into it.
// If the log shows that nothing was ever flushed, there is no need to wait.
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
        takeover_(deadline_) {}

  absl::StatusOr<Grant> Run();

 private:
  absl::StatusOr<Grant> Attempt();
  // Each returns the version of its key at which the lock may be taken.
  absl::StatusOr<uint64_t> AwaitHolder();
  absl::StatusOr<uint64_t> AwaitGrace();
  // Returns the longest ttl that no holder from before this version of lock:grace can outlast.
  absl::StatusOr<absl::Duration> ServeGrace(uint64_t version);

  const LockKeys& keys_;
  const SystemClock clock_{};
  const MonoTime deadline_;
  Takeover takeover_;
  Signal wake_;
  std::atomic<bool> cancelled_ = false;
  std::optional<Subscription> heartbeats_;
};

}  // namespace vigil::recipes

#endif  // VIGIL_RECIPES_CONTENDER_H_
