// One call of the application's loader, for one or more loads. It ends those loads exactly
// once: with what the loader returns or throws, or as abandoned if the loader drops its callback.
//
// Thread-safety: the callback may be called on any thread. Lifetime: the callback shares it.
#ifndef VIGIL_INTERNAL_CACHE_LOADER_RUN_H_
#define VIGIL_INTERNAL_CACHE_LOADER_RUN_H_

#include <memory>
#include <string_view>
#include <vector>

#include "vigil/internal/cache/cache_service.h"
#include "vigil/untyped_cache.h"

namespace vigil {

// A cache with its options. It is what a Cache object keeps.
struct CacheRef {
  std::shared_ptr<CacheService> service;
  std::shared_ptr<NamedCache> cache;
  CacheOptions options;
};

// Calls `loader` on this thread. What the loader throws becomes the error of the loads.
void RunLoader(const internal::CacheLoader& loader, std::shared_ptr<const CacheRef> ref,
               std::vector<std::shared_ptr<Load>> loads);

// Whether this thread is in a loader of `key`, which is a key of kCacheDatabase.
bool IsInLoaderOf(const NamedCache& cache, std::string_view key);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_LOADER_RUN_H_
