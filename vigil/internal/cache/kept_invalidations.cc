#include "vigil/internal/kept_invalidations.h"

#include <algorithm>
#include <utility>

#include "vigil/internal/cache/cache_service.h"

namespace vigil {
namespace {

static_assert(static_cast<int>(KeptInvalidation::Kind::kKey) ==
                  static_cast<int>(engine::CacheScope::kEntry) &&
              static_cast<int>(KeptInvalidation::Kind::kTag) ==
                  static_cast<int>(engine::CacheScope::kTag) &&
              static_cast<int>(KeptInvalidation::Kind::kCache) ==
                  static_cast<int>(engine::CacheScope::kCache));

KeptInvalidation ToKept(const Invalidation& invalidation) {
  const std::string_view cache = engine::CacheNameIn(invalidation.key);
  return {static_cast<KeptInvalidation::Kind>(invalidation.key[cache.size()]), std::string(cache),
          invalidation.key.substr(cache.size() + 1), invalidation.is_set};
}

}  // namespace

KeptInvalidations::KeptInvalidations(std::shared_ptr<CacheService> caches)
    : caches_(std::move(caches)) {}

void KeptInvalidations::SetJournal(
    std::function<absl::Status(const KeptInvalidation&)> append) const {
  caches_->SetJournal([append](const Invalidation& failed) { return append(ToKept(failed)); });
}

void KeptInvalidations::Add(const KeptInvalidation& invalidation) const {
  const auto cache = caches_->Register(invalidation.cache);
  const std::string key = engine::CacheKeyOf(
      invalidation.cache, static_cast<engine::CacheScope>(invalidation.kind), invalidation.name);
  caches_->WithBackend([&](CacheBackend& backend) {
    if (!cache.ok() || !backend.limits().CheckKey(key).ok()) return;
    caches_->EndInvalidation(caches_->BeginInvalidation(**cache, key, invalidation.is_set),
                             absl::UnavailableError(""));
  });
}

std::vector<KeptInvalidation> KeptInvalidations::List() const {
  std::vector<Invalidation> failed =
      caches_->WithCore([](CacheCore& core) { return core.invalidations().ListFailed(); });
  std::ranges::sort(failed, {}, &Invalidation::sequence);
  std::vector<KeptInvalidation> kept;
  for (const Invalidation& each : failed) kept.push_back(ToKept(each));
  return kept;
}

bool KeptInvalidations::empty() const {
  return !caches_->WithCore([](CacheCore& core) { return core.HasUnacknowledged(0); });
}

}  // namespace vigil
