// Lock: held by at most one caller in a whole group. It renews itself, and is released when its
// guard goes out of scope.
//
//   auto guard = vigil::Lock(store, "report").Acquire(absl::Minutes(1));
//   if (!guard.ok()) return guard.status();
//   while (guard->held() && MoreToDo()) WriteRow(guard->token());
//
// A holder that cannot reach its group loses the lock, and held() becomes false before anybody else
// can acquire the lock. This guarantee does not depend on wall clocks. However, a process can stall
// right after calling held(), so the protected resource should also check the fencing token.
//
// Plain reads on the holder's node see all that earlier holders have written under the lock.
//
// A lock is not reentrant. Waiters are served in arrival order. A dead waiter delays the other
// waiters by at most its ttl. vigil/recipes/README.md lists the limits, and target.h describes what
// all recipes have in common.
#ifndef VIGIL_RECIPES_LOCK_H_
#define VIGIL_RECIPES_LOCK_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/duration.h"
#include "vigil/recipes/target.h"
#include "vigil/status.h"

namespace vigil::recipes {
class Holder;
}

#pragma GCC visibility push(default)
namespace vigil {

struct LockOptions {
  // The duration of the holder's lease. If the holder dies, a waiter gets the lock after 1 to 1.2
  // times the ttl. Without a waiter, the master frees the lock within the ttl and two seconds. A holder
  // keeps the lock through an outage of half the ttl, so make the ttl several times as long as a
  // failover. Range: 100 ms to 24 hours.
  Duration ttl = absl::Seconds(10);
  // The name that other callers see while this caller holds the lock. Defaults to the node_id, or
  // to "HOST/PID" for a client, a CacheNode or a private store. Range: up to 256 bytes.
  Owned<std::string> holder = {};
  // Must wait for a quorum. The default is kQuorum, plus the disks that the store's default writes
  // wait for. If that is kQuorumDurable, tokens keep increasing even across a power cut of all
  // machines. A default_ack that the store names takes the place of those disks.
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};  // The time-out of each write. Range: positive.
};

// Represents an acquired lock, and releases the lock when destroyed.
//
// Thread-safety: thread-compatible.
// Lifetime: it may outlive its store. The lock is lost when the store closes, and at exit().
// The child of a fork() neither holds nor releases its parent's locks.
class [[nodiscard]] LockGuard {
 public:
  // A guard that was moved from may only be destroyed or assigned to.
  LockGuard(LockGuard&&) noexcept = default;
  LockGuard& operator=(LockGuard&&) noexcept = default;
  ~LockGuard() = default;  // Calls Release().

  // Returns whether this guard still holds the lock. Once false, the result stays false. The method
  // reads the clock, so it is also correct after the process was paused.
  bool held() const;
  // Returns a token that is stopped when the lock is lost or released. One thread runs the stop
  // callbacks of all locks, so the callbacks must not block.
  std::stop_token lost() const;

  // Returns the fencing token, which is greater than the token of every earlier holder, even across
  // failovers.
  uint64_t token() const;
  // Returns a new batch that is applied only if the lock has not been released or acquired again
  // since this guard acquired it. Otherwise the write returns kAborted.
  //
  //   store.Write(guard->Fenced().Set("k", "v"));
  //
  // The write waits for the lock's Ack (a quorum) as well as for its own Ack. Without a quorum, a
  // master that is cut off from its group could accept the write although the lock already has a
  // new holder. Write the batch to the store that holds the lock. If that is a CacheNode, every
  // store refuses the batch with kInvalidArgument.
  Batch Fenced() const;
  // Returns a key whose version equals token() until the lock is released or acquired again. To get
  // the same protection as Fenced(), a transaction with a quorum Ack can read this key and compare
  // its version with token().
  KeyName key() const;

  // Releases the lock. The caller no longer holds the lock afterwards, even after an error. Never
  // releases another holder's lock. If the `cancel` of Acquire has been requested, the call waits
  // only briefly for the master.
  //   kAborted  the lock had already been lost or released
  //   others    the errors common to all writes; the next caller may have to wait for one ttl
  absl::Status Release();

 private:
  friend class AsyncLock;
  friend class recipes::Holder;

  explicit LockGuard(std::shared_ptr<recipes::Holder> holder) : holder_(std::move(holder)) {}

  std::shared_ptr<recipes::Holder> holder_;
};

class AsyncLock;

class Lock {
 public:
  Lock(Store& store, OneString name, const LockOptions& options = {})
      : store_(&store), name_(name), options_(options) {}
  // On a CacheNode, the ttl may be at most the registry_lease. A group that replaces an earlier one
  // grants no lock for the longest lease of that one (kUnavailable), and its tokens are higher than all earlier ones.
  Lock(CacheNode& node, OneString name, const LockOptions& options = {})
      : Lock(internal::StoreOf(node), name, options) {}

  // Acquires the lock. `wait` is how long to wait for a live holder or for the end of an outage,
  // and may be infinite. If the last holder seems dead, the call takes up to one more ttl to make
  // sure. `cancel` ends the call at once. After any error the caller does not hold the lock.
  //   kAborted    when the wait ended, another caller held the lock or was ahead in the wait queue
  //   kCancelled  `cancel` was requested, or the store was closed
  //   kUnavailable  also: this node lags behind the master by more than the time-out, so the
  //               lock was given back
  //   others      the errors common to all writes. If the outcome is unknown, the next
  //               caller may have to wait as for a dead holder
  absl::StatusOr<LockGuard> Acquire(Duration wait, const std::stop_token& cancel = {}) const;
  // Like Acquire, but without waiting. Returns kAborted if another caller holds the lock.
  absl::StatusOr<LockGuard> TryAcquire() const { return Acquire(absl::ZeroDuration()); }
  // Returns the holder and the number of waiters, as the master sees them.
  absl::StatusOr<LockStatus> status() const;
  AsyncLock async() const;

 private:
  friend class AsyncLock;

  Store* store_;
  std::string name_;
  LockOptions options_;
};

// Non-blocking versions of the calls of a Lock, for event loops (see async.h).
class AsyncLock {
 public:
  explicit AsyncLock(Lock lock) : lock_(std::move(lock)) {}

  Deferred<LockGuard> Acquire(Duration wait) const;
  Deferred<LockGuard> TryAcquire() const { return Acquire(absl::ZeroDuration()); }
  // Releases the lock without blocking, which the destructor of a LockGuard cannot do.
  static Deferred<Receipt> Release(LockGuard guard);

 private:
  Lock lock_;
};

inline AsyncLock Lock::async() const { return AsyncLock(*this); }

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_RECIPES_LOCK_H_
