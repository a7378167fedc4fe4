// Lock: held by at most one caller in a whole group. It renews itself, and is released
// when its guard goes out of scope.
//
//   auto guard = vigil::Lock(store, "report").Acquire(absl::Minutes(1));
//   if (!guard.ok()) return guard.status();
//   while (guard->held() && MoreToDo()) WriteRow(guard->token());
//
// A holder that cannot reach its group loses the lock, and held() is false before anybody
// else can acquire it. That does not depend on wall clocks. But a process can stall right
// after it has asked, so let the protected resource check the token, too. A lock is not
// reentrant. Waiters are served in the order of asking; one that has died delays the others by
// its ttl at most. vigil/recipes/README.md has the limits, and target.h what all recipes share.
#ifndef VIGIL_RECIPES_LOCK_H_
#define VIGIL_RECIPES_LOCK_H_

#include <cstdint>
#include <memory>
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
  // If the holder dies, a waiter gets the lock after 1 to 1.2 times this; without a waiter, the
  // master frees it within about twice this. A holder keeps the lock through an outage of half of
  // it, so make it several times as long as a failover.
  // Range: 100 ms to 24 hours.
  Duration ttl = absl::Seconds(10);
  // The name that others see while this caller holds the lock. Empty: the node_id; for a client
  // or a private store, "HOST/PID". Range: up to 256 bytes.
  Owned<std::string> holder = {};
  // kQuorum; or kQuorumDurable, so that tokens also grow over a power cut of all machines.
  // The default is kQuorum together with the store's default_ack.
  Ack ack = Ack::kDefault;
  Duration timeout = absl::Seconds(5);  // of each write. Range: positive.
};

// Thread-safety: thread-compatible.
// Lifetime: it may outlive its store. The lock is lost when the store closes, and at exit().
// The child of a fork() neither holds nor releases its parent's locks.
class [[nodiscard]] LockGuard {
 public:
  // A guard that was moved from may only be destroyed or assigned to.
  LockGuard(LockGuard&&) noexcept = default;
  LockGuard& operator=(LockGuard&&) noexcept = default;
  ~LockGuard() = default;  // calls Release()

  // Once false, always false. It reads the clock, so it is right after a pause, too.
  bool held() const;
  // Is stopped when the lock is lost or released. One thread runs the stop callbacks of
  // all locks, so they must not block.
  std::stop_token lost() const;

  // The fencing token: greater than that of every earlier holder, across failovers.
  uint64_t token() const;
  // A new batch that is applied only while nobody has released or acquired the lock since;
  // otherwise it is kAborted: store.Write(guard->Fenced().Set("k", "v")). It waits for the
  // Ack of the call, and for that of the lock: a master that is cut off would not know of the
  // next holder.
  Batch Fenced() const;
  // The key whose version is the token, for the same check in a transaction with a quorum Ack.
  KeyName key() const;

  // Gives the lock up, whatever it returns. It never releases another holder's lock. Once the
  // `cancel` of Acquire is requested, it waits for the master only for a moment.
  //   kAborted  the lock had been lost, or released, before
  //   others    those of all writes; the next caller may have to wait for one ttl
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
  Lock(Store& store, std::string_view name, const LockOptions& options = {})
      : store_(&store), name_(name), options_(options) {}

  // `wait`: for a living holder, and through outages; may be infinite. If the last holder seems
  // dead, the call takes up to one ttl more to make sure. `cancel` ends the call at once.
  // After any error the caller does not hold the lock.
  //   kAborted    somebody else still held it, or was ahead in the line, when the wait ended
  //   kCancelled  `cancel` was requested, or the store was closed
  //   others      those of all writes. If the outcome is unknown, the next
  //               caller may have to wait as for a dead holder
  absl::StatusOr<LockGuard> Acquire(Duration wait = {}, const std::stop_token& cancel = {}) const;
  // Acquire without a wait: kAborted if somebody else holds it.
  absl::StatusOr<LockGuard> TryAcquire() const { return Acquire(); }
  // Who holds it, and how many wait, as the master sees it.
  absl::StatusOr<LockStatus> status() const;
  AsyncLock async() const;

 private:
  friend class AsyncLock;

  Store* store_;
  std::string name_;
  LockOptions options_;
};

// The calls of a lock for event loops.
class AsyncLock {
 public:
  explicit AsyncLock(Lock lock) : lock_(std::move(lock)) {}

  Deferred<LockGuard> Acquire(Duration wait = {}) const;
  Deferred<LockGuard> TryAcquire() const { return Acquire(); }
  // The destructor of a guard would block.
  static Deferred<Receipt> Release(LockGuard guard);

 private:
  Lock lock_;
};

inline AsyncLock Lock::async() const { return AsyncLock(*this); }

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_RECIPES_LOCK_H_
