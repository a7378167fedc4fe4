// NamedCache: what a store keeps for each name of a cache.
#ifndef VIGIL_INTERNAL_CACHE_NAMED_CACHE_H_
#define VIGIL_INTERNAL_CACHE_NAMED_CACHE_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "engine/concurrency/striped_counters.h"
#include "engine/record/cache_marks.h"
#include "vigil/status.h"

namespace vigil {

// Thread-safety: `status` belongs to CacheCore. Any thread may use the rest.
struct NamedCache {
  enum Answer : size_t { kHit, kStaleHit, kMiss };

  explicit NamedCache(std::string_view name)
      : entry_prefix(engine::CacheKeyOf(name, engine::CacheScope::kEntry)),
        clear_key(engine::CacheKeyOf(name, engine::CacheScope::kCache)),
        hash(engine::MarkId::Of(clear_key).hash),
        status{.name = std::string(name)} {}

  std::string_view name() const { return engine::CacheNameIn(entry_prefix); }

  const std::string entry_prefix;  // of its keys in kCacheDatabase
  const std::string clear_key;
  const uint64_t hash;  // of the mark of a Clear
  // How many LocalInvalidations it has. While there are none, a hit needs no lock of the core.
  std::atomic<size_t> local_invalidations{0};
  CacheStatus status;  // without the three counts of `answers`
  StripedCounters<3> answers;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_NAMED_CACHE_H_
