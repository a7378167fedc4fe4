// The fast path for a hit in a node's stored data. Every read tries this path before creating a
// CacheCall.
//
// Thread-safety: thread-safe. Does not take CacheCore's lock.
#ifndef VIGIL_INTERNAL_CACHE_STORED_HIT_H_
#define VIGIL_INTERNAL_CACHE_STORED_HIT_H_

#include <cstddef>
#include <optional>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "vigil/internal/cache/cache_call.h"
#include "vigil/internal/cache/replaceable_backend.h"

namespace vigil {

// Returns true if `key` has a fresh value in `data` and parse(index, value) succeeds. `data` is
// backend.data().
[[gnu::always_inline]] inline bool TryStoredHit(
    const CacheRef& ref, CacheBackend& backend, const engine::CacheReader* data,
    std::string_view key, size_t index, absl::FunctionRef<internal::UntypedCache::Parse> parse) {
  NamedCache& cache = *ref.cache;
  // Skip the fast path while this process has invalidations that may not have reached the stored
  // data. Checking this before reading the data cannot miss an invalidation, because CacheCore
  // stops counting one only after the data reflect it.
  if (data == nullptr || cache.local_invalidations != 0) return false;
  internal::SmallBuffer<128> stored_key(cache.entry_prefix);
  stored_key.append(key);
  const Clock& clock = backend.clock();
  const MonoTime confirmed_at = backend.confirmed_at();
  if (confirmed_at != MonoTime::InfiniteFuture() &&
      clock.Mono() >= TrustedUntil(confirmed_at, ref.options.max_staleness))
    return false;
  const WallTime now = clock.Wall();
  std::optional<engine::CacheEntry> entry = data->Find(stored_key.view(), cache.hash, now);
  if (!entry || entry->kind != engine::CacheEntry::Kind::kValue || entry->fresh_until <= now ||
      !ParsesAsValue(parse, index, entry->value))
    return false;
  cache.answers.Add(NamedCache::kHit);
  backend.NoteHit(stored_key.view());
  return true;
}

// The same for a CacheNode, whose inner node cannot be replaced during the call.
[[gnu::always_inline]] inline bool TryStoredHit(
    const CacheRef& ref, const ReplaceableBackend& backend, std::string_view key, size_t index,
    absl::FunctionRef<internal::UntypedCache::Parse> parse) {
  const auto inner = backend.inner();
  return inner && TryStoredHit(ref, *inner, inner->data(), key, index, parse);
}

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_STORED_HIT_H_
