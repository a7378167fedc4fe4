// RemoteLock: the steps of a Lock, for a holder in another process that keeps the lease itself:
// a client of the Redis port. As with vigil/internal/hooks.h, this header is not installed, but a
// shared libvigil exports what it declares.
//
// Thread-safety: thread-safe. Lifetime: the store outlives it. Errors: those of Lock.
#ifndef VIGIL_INTERNAL_RECIPES_REMOTE_LOCK_H_
#define VIGIL_INTERNAL_RECIPES_REMOTE_LOCK_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "vigil/recipes/lock.h"

namespace vigil {

class __attribute__((visibility("default"))) RemoteLock {
 public:
  // Names one acquisition, on any node.
  struct Ticket {
    uint64_t caller = 0;
    uint64_t grant = 0;
  };
  struct Grant {
    Ticket ticket;
    uint64_t token = 0;
    // How long the holder may rely on this acquisition, and on each renewal. It must count from
    // before it has asked, on its own monotonic clock (lease.h).
    absl::Duration lease;
  };

  RemoteLock(Store& store, std::string_view name, const LockOptions& options)
      : store_(&store), name_(name), options_(options) {}

  // As AsyncLock::Acquire, but nobody renews the lock.
  Deferred<Grant> Acquire(Duration wait) const;
  // Both tell whether the ticket still held the lock. REQUIRES: the Ack is a quorum.
  Deferred<bool> Renew(const Ticket& ticket) const;
  Deferred<bool> Release(const Ticket& ticket) const;

 private:
  Store* store_;
  std::string name_;
  LockOptions options_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_RECIPES_REMOTE_LOCK_H_
