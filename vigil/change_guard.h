// ChangeGuard: keeps a cache right even if the process dies between a change and its invalidation.
//
//   auto guard = products.GuardChange("42");
//   if (!guard.ok()) return guard.status();  // The database has not changed yet.
//   if (auto changed = db.UpdateProduct(42, price); !changed.ok()) return changed;
//   guard->Finish().IgnoreError();           // If this fails, the group invalidates by itself.
//
// Once GuardChange has returned OK, the group invalidates the key within two seconds after the
// change, whatever becomes of this process. A failover adds its time. There are two exceptions: the
// change comes after the guard's limit; or the group of a CacheNode starts over first, and this process
// does not reach the new group.
//
// The group stores an *intent* for each key of the guard, and its master repeats the invalidation
// while the intent is open. Only Finish closes an intent, because a commit that has timed out may still
// take effect. So the destructor invalidates without waiting, and the intent lasts until the limit.
//
// Thread-safety: thread-safe, except for moves. Lifetime: the store must outlive each call, but not
// the destructor.
#ifndef VIGIL_CHANGE_GUARD_H_
#define VIGIL_CHANGE_GUARD_H_

#include <memory>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "vigil/async.h"
#include "vigil/duration.h"

namespace vigil {
struct CacheHandle;
class GuardedChange;
}  // namespace vigil

#pragma GCC visibility push(default)
namespace vigil {
namespace internal {
class UntypedCache;
}  // namespace internal

class [[nodiscard]] ChangeGuard {
 public:
  static constexpr absl::Duration kDefaultLimit = absl::Minutes(1);

  ChangeGuard(ChangeGuard&&) = default;
  ChangeGuard& operator=(ChangeGuard&&) = default;

  // Invalidates the guard's keys and closes their intents, in one write. Call this once the change has
  // been committed or rolled back. An OK has the promise of Cache::Invalidate. A further call
  // invalidates again.
  //   kOutOfRange  the guard's limit had passed. The call has invalidated all the same
  //   others       those of Invalidate. The group then invalidates by itself
  absl::StatusOr<Receipt> Finish() const;
  // Like Finish, without blocking (see async.h).
  Deferred<Receipt> FinishAsync() const;

 private:
  friend class internal::UntypedCache;
  ChangeGuard(std::shared_ptr<const CacheHandle> cache, std::shared_ptr<GuardedChange> change)
      : cache_(std::move(cache)), change_(std::move(change)) {}

  std::shared_ptr<const CacheHandle> cache_;
  std::shared_ptr<GuardedChange> change_;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_CHANGE_GUARD_H_
