// NamedCache: the state that a store keeps for each cache name.
#ifndef VIGIL_INTERNAL_CACHE_NAMED_CACHE_H_
#define VIGIL_INTERNAL_CACHE_NAMED_CACHE_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "engine/concurrency/striped_counters.h"
#include "engine/record/cache_marks.h"
#include "vigil/internal/cache/invalidation_filter.h"
#include "vigil/internal/cache/miss_cause.h"
#include "vigil/status.h"

namespace vigil {

// Thread-safety: `status` is protected by the same lock as CacheCore. Any thread may use the other
// fields.
struct NamedCache {
  enum Answer : size_t { kHit, kStaleHit, kMiss };
  // Returns the counter of `answers` for the misses with this cause. They also count as kMiss.
  static size_t CounterOf(MissCause cause) { return kMiss + 1 + static_cast<size_t>(cause); }
  // The counter of `answers` for CacheStatus::decodes.
  static constexpr size_t kDecode = kMiss + 1 + kMissCauses;

  explicit NamedCache(std::string_view name)
      : entry_prefix(engine::CacheKeyOf(name, engine::CacheScope::kEntry)),
        clear_key(engine::CacheKeyOf(name, engine::CacheScope::kCache)),
        hash(engine::MarkId::Of(clear_key).hash),
        status{.name = std::string(name)} {}

  std::string_view name() const { return engine::CacheNameIn(entry_prefix); }

  absl::Duration source_lag() const { return absl::Nanoseconds(source_lag_ns.load()); }

  const std::string entry_prefix;  // The prefix of the cache's keys in kCacheDatabase.
  const std::string clear_key;
  const uint64_t hash;  // Identifies the invalidations of the whole cache (Clear).
  std::atomic<int64_t> source_lag_ns{0};   // The greatest CacheOptions::source_lag so far.
  InvalidationFilter local_invalidations;  // Has this cache's items in LocalInvalidations.
  // The size of this cache's objects in the ObjectTable, which may outlive this struct.
  const std::shared_ptr<std::atomic<size_t>> object_bytes = std::make_shared<std::atomic<size_t>>();
  CacheStatus status;  // Excludes `object_bytes`, and what `answers` counts.
  StripedCounters<kDecode + 1> answers;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_NAMED_CACHE_H_
