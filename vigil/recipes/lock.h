// Lock: held by at most one caller in a whole group. It renews itself, and is released
// when it goes out of scope.
//
//   auto lock = vigil::Lock::Acquire(store, "report", {.wait = absl::Minutes(1)});
//   if (!lock.ok()) return lock.status();
//   while (lock->held() && MoreToDo()) WriteRow(lock->token());
//
// A holder that cannot reach its group loses the lock, and held() is false before anybody
// else can acquire it. That does not depend on wall clocks. But a process can stall right
// after it has asked, so let the protected resource check the token, too. A lock is not
// reentrant, and waiters are served in no order. vigil/recipes/README.md has the limits.
//
// Thread-safety: thread-compatible.
// Lifetime: a lock may outlive its store. It is lost when the store closes, and at exit().
// The child of a fork() neither holds nor releases its parent's locks.
#ifndef VIGIL_RECIPES_LOCK_H_
#define VIGIL_RECIPES_LOCK_H_

#include <cstdint>
#include <memory>
#include <stop_token>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/duration.h"
#include "vigil/store.h"

namespace vigil::recipes {
class Holder;
}

#pragma GCC visibility push(default)
namespace vigil {

struct LockOptions {
  // How long others wait for a holder that has died. A holder keeps the lock through an
  // outage of half of this, so make it several times as long as a failover. Give all users
  // of one name the same ttl. Range: 100 ms to 24 hours.
  Duration ttl = absl::Seconds(10);
  // How long to wait for a living holder, and through outages; may be infinite. If the
  // last holder seems dead, the call takes up to one ttl more to make sure.
  Duration wait = absl::ZeroDuration();
  // Ends the wait. No effect on a lock that is held.
  std::stop_token cancel = {};
  // kQuorum; or kQuorumDurable, so that tokens also grow over a power cut of all machines.
  Ack ack = Ack::kQuorum;
};

class [[nodiscard]] Lock {
 public:
  // After any error the caller does not hold the lock.
  //   kAborted             somebody else still held it when the wait ended
  //   kCancelled           `cancel` was requested, or the store was closed
  //   kInvalidArgument     an option is out of range
  //   others               those of all writes. If the outcome is unknown, the next
  //                        caller may have to wait as for a dead holder
  static absl::StatusOr<Lock> Acquire(Store& store, std::string_view name,
                                      const LockOptions& options = {});

  // A lock that was moved from may only be destroyed or assigned to.
  Lock(Lock&&) noexcept;
  Lock& operator=(Lock&&) noexcept;
  ~Lock();  // calls Release()

  // Once false, always false. It reads the clock, so it is right after a pause, too.
  bool held() const;
  // Is stopped when the lock is lost or released. One thread runs the stop callbacks of
  // all locks, so they must not block.
  std::stop_token lost() const;

  // The fencing token: greater than that of every earlier holder, across failovers.
  uint64_t token() const;
  // A new batch that is applied only while nobody has released or acquired the lock since;
  // otherwise it is kAborted: store.Write(lock->Fenced().Set("k", "v")).
  Batch Fenced() const;
  // The key whose version is the token, for the same check in a transaction.
  KeyName key() const;

  // Gives the lock up, whatever it returns. It never releases another holder's lock.
  //   kAborted  the lock had been lost, or released, before
  //   others    those of all writes; the next caller may have to wait for one ttl
  absl::Status Release();

 private:
  explicit Lock(std::unique_ptr<recipes::Holder> holder);

  std::unique_ptr<recipes::Holder> holder_;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_RECIPES_LOCK_H_
