// The writes that a group of CacheNodes admits. Such a group may lose all its data at once, so it
// holds only what an application can bear to lose:
//
//   always            the writes of caches
//   with a registry   the *shared state*: tables, rate limiters, locks and messages
//
// Pure.
#ifndef VIGIL_INTERNAL_WRITE_CACHE_NODE_WRITES_H_
#define VIGIL_INTERNAL_WRITE_CACHE_NODE_WRITES_H_

#include <cstdint>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "vigil/internal/write/command.h"

namespace vigil {

// The terms on which the master of a group of CacheNodes grants locks. They keep the locks of
// successive groups apart (cache_node/registration.h). The default terms allow no lock.
struct LockTerms {
  // Returns the terms of a node that has no predecessor.
  static LockTerms Unlimited() { return {MonoTime{}, absl::InfiniteDuration()}; }
  // Returns an error if these terms forbid the command `acquire`, of the rule "lock.acquire".
  absl::Status Check(const Command& acquire, MonoTime now) const;
  friend bool operator==(const LockTerms&, const LockTerms&) = default;

  MonoTime from = MonoTime::InfiniteFuture();  // No lock of an earlier group lasts until then.
  absl::Duration ttl_max = {};
  uint64_t token_base = 0;  // No token of an earlier group is higher.
};

// Returns the ttl for which `command` acquires a lock, or zero if it acquires none.
absl::Duration LockTtlOf(const Command& command);

// Returns kInvalidArgument unless a CacheNode admits `command`.
absl::Status CheckWriteOfCacheNode(const Command& command, bool holds_state);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_CACHE_NODE_WRITES_H_
