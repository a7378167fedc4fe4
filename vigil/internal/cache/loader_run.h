// Runs the application's loader for one or more loads. Each load ends exactly once: with the
// loader's result or exception, or as abandoned if the loader destroys its callback without calling
// it.
//
// Thread-safety: the loader may call its callback on any thread. It may yield its fiber, and return
// on another thread.
// Lifetime: the callback keeps the loads and their cache alive.
#ifndef VIGIL_INTERNAL_CACHE_LOADER_RUN_H_
#define VIGIL_INTERNAL_CACHE_LOADER_RUN_H_

#include <exception>
#include <memory>
#include <vector>

#include "engine/command/command.h"
#include "vigil/internal/cache/cache_service.h"
#include "vigil/untyped_cache.h"

namespace vigil {

// A cache with its service and options. Each Cache object holds a CacheRef.
struct CacheRef {
  std::shared_ptr<CacheService> service;
  std::shared_ptr<NamedCache> cache;
  CacheOptions options;
  internal::ObjectDecoder decoder = nullptr;  // Null unless the callers share objects.
  // Use this in place of options.timeout, which may be unset.
  absl::Duration timeout = internal::Resolve(options.timeout, internal::kFallbackTimeout);
  engine::CacheId id = {cache->hash, options.version};
};

// Calls `loader` on this thread. An exception from the loader becomes the error of all `loads`.
// Returns that exception, or null.
std::exception_ptr RunLoader(const internal::CacheLoader& loader,
                             std::shared_ptr<const CacheRef> ref,
                             std::vector<std::shared_ptr<Load>> loads);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_LOADER_RUN_H_
