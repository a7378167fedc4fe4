// The entry points of guarded changes.
#include "vigil/change_guard.h"

#include <utility>

#include "vigil/internal/cache/cache_handle.h"
#include "vigil/internal/cache/guarded_change.h"
#include "vigil/untyped_cache.h"

namespace vigil {
namespace {

absl::StatusOr<std::shared_ptr<GuardedChange>> MakeGuard(const CacheHandle& cache,
                                                         const std::vector<CacheKey>& keys,
                                                         Duration limit) {
  if (absl::Status s = cache.Check(); !s.ok()) return s;
  return GuardedChange::Make(cache.ref, keys, limit, cache.ResolveAck());
}

absl::Status CheckGuard(const CacheHandle* cache) {
  return cache != nullptr ? cache->Check() : absl::FailedPreconditionError("the guard was moved");
}

}  // namespace

absl::StatusOr<Receipt> ChangeGuard::Finish() const {
  if (absl::Status s = CheckGuard(cache_.get()); !s.ok()) return s;
  const auto closing = change_->Finish();
  return closing->End(cache_->Send(closing->command));
}

Deferred<Receipt> ChangeGuard::FinishAsync() const {
  return [cache = cache_, change = change_](Done<Receipt> done) {
    if (absl::Status s = CheckGuard(cache.get()); !s.ok()) return OperationOf(s);
    const auto closing = change->Finish();
    return cache->BeginSend(closing->command, [closing, then = std::move(done)](
                                                  const absl::StatusOr<Outcome>& outcome) mutable {
      absl::StatusOr<Receipt> result = closing->End(outcome);
      if (then) then(std::move(result));
    });
  };
}

namespace internal {

absl::StatusOr<ChangeGuard> UntypedCache::GuardChanges(const std::vector<CacheKey>& keys,
                                                       Duration limit) const {
  auto change = MakeGuard(*handle_, keys, limit);
  if (!change.ok()) return change.status();
  if (absl::Status s = (*change)->OnOpened(handle_->Send((*change)->Open()).status()); !s.ok())
    return s;
  return ChangeGuard(handle_, *std::move(change));
}

Deferred<ChangeGuard> UntypedCache::DeferGuardChanges(std::vector<CacheKey> keys,
                                                      Duration limit) const {
  return [cache = handle_, items = std::move(keys), limit](Done<ChangeGuard> done) {
    const auto made = MakeGuard(*cache, items, limit);
    if (!made.ok()) return OperationOf(made.status());
    auto opened = [cache, change = *made,
                   then = std::move(done)](const absl::StatusOr<Outcome>& outcome) mutable {
      const absl::Status status = change->OnOpened(outcome.status());
      if (!then) return;
      if (!status.ok()) return then(status);
      then(ChangeGuard(cache, std::move(change)));
    };
    const AsyncOperation begun = cache->BeginSend((*made)->Open(), std::move(opened));
    return begun.accepted() ? begun : OperationOf((*made)->OnOpened(begun.status()));
  };
}

}  // namespace internal
}  // namespace vigil
