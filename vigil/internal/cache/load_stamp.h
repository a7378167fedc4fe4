// For a client that reads its source before it knows the key of the value, as Django does for a page.
// The client takes a stamp first. Later it begins a load, and finishes that load only if the stamp is
// still current. The load itself covers the invalidations that follow the check.
//
// Thread-safety: the functions are thread-safe.
// REQUIRES: the cache belongs to a node that is still alive.
#ifndef VIGIL_INTERNAL_CACHE_LOAD_STAMP_H_
#define VIGIL_INTERNAL_CACHE_LOAD_STAMP_H_

#include <string>
#include <string_view>

#include "absl/types/span.h"
#include "vigil/internal/cache/loader_run.h"

namespace vigil {

// Returns the stamp of a load that would begin now. It has no meaning in another CacheService.
LoadStamp TakeStamp(const CacheRef& ref);

// Returns true if this node knows of no invalidation of the application's `key`, of its `tags` or of
// the cache that is later than `stamp`.
bool IsCurrent(const CacheRef& ref, const LoadStamp& stamp, std::string_view key,
               absl::Span<const std::string> tags);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_LOAD_STAMP_H_
