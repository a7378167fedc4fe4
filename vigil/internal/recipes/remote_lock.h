// RemoteLock: the individual operations of a Lock, for a holder in another process (a client of the
// Redis port) that renews the lease itself. Like vigil/internal/hooks.h, this header is not
// installed, but a shared libvigil exports its declarations.
//
// Thread-safety: thread-safe.
// Lifetime: the store must outlive the RemoteLock.
// Errors: the same as for Lock.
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
  // Identifies one acquisition of the lock. A ticket is valid on every node.
  struct Ticket {
    uint64_t caller = 0;
    uint64_t grant = 0;
  };
  struct Grant {
    Ticket ticket;
    uint64_t token = 0;
    // How long the holder may rely on this acquisition, and on each renewal. The holder must
    // measure this time on its own monotonic clock, starting before it sends the request (see
    // lease.h).
    absl::Duration lease;
  };

  RemoteLock(Store& store, std::string_view name, const LockOptions& options)
      : store_(&store), name_(name), options_(options) {}

  // Like AsyncLock::Acquire, but the lock is not renewed automatically.
  Deferred<Grant> Acquire(Duration wait) const;
  // Renew() and Release() yield true if the ticket still held the lock.
  // REQUIRES: the Ack in the options is kQuorum or kQuorumDurable.
  Deferred<bool> Renew(const Ticket& ticket) const;
  Deferred<bool> Release(const Ticket& ticket) const;

 private:
  Store* store_;
  std::string name_;
  LockOptions options_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_RECIPES_REMOTE_LOCK_H_
