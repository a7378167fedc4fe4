// LockKeys: the reads and writes of one caller on the keys of one lock, which are in the
// protected database.
//
//   lock:owner:NAME   written once by each holder; its version is the token
//   lock:beat:NAME    "TTL WALL_TIME CALLER", rewritten by each renewal; also the channel
//                     on which waiters hear of renewals and releases
//
// Neither key expires: that would go by a wall clock. Renew and Release depend on the token
// alone, so they do no harm if they are repeated or late.
//
// Thread-safety: thread-safe. Errors: a write is kAborted if its condition does not hold.
#ifndef VIGIL_RECIPES_LOCK_KEYS_H_
#define VIGIL_RECIPES_LOCK_KEYS_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "vigil/recipes/lease.h"
#include "vigil/recipes/lock.h"

namespace vigil::recipes {

class LockKeys {
 public:
  LockKeys(Store& store, std::string_view name, const LockOptions& options);

  absl::StatusOr<LockWaiter::Heartbeat> ReadHeartbeat() const;
  // Returns the token.
  absl::StatusOr<uint64_t> Take(uint64_t heartbeat_version) const;
  absl::Status Renew(uint64_t token) const;
  absl::Status Release(uint64_t token) const;

  Store& store() const { return store_; }
  const LockOptions& options() const { return options_; }
  const std::string& owner() const { return owner_; }
  const std::string& beat() const { return beat_; }

 private:
  std::string NewHeartbeat() const;
  // Returns the version of what it has written.
  absl::StatusOr<uint64_t> Write(const Batch& batch,
                                 absl::Duration timeout) const;

  Store& store_;
  const LockOptions options_;
  const std::string owner_;
  const std::string beat_;
  const std::string caller_;  // random
};

}  // namespace vigil::recipes

#endif  // VIGIL_RECIPES_LOCK_KEYS_H_
