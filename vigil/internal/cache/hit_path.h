// The fast path of a node, which serves a fresh value from the stored data or from a pending fill.
// Every read tries this path before creating a CacheCall. A repeated hit on a shared object
// allocates nothing.
//
// The path asks CacheCore first, and reads the stored data afterwards. In this order it misses no
// invalidation, because CacheCore keeps each one until the data reflect it (rule 6 in README.md).
//
// Thread-safety: thread-safe. A hit on a stored value takes CacheCore's lock only if the
// InvalidationFilter covers its key.
#ifndef VIGIL_INTERNAL_CACHE_HIT_PATH_H_
#define VIGIL_INTERNAL_CACHE_HIT_PATH_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "vigil/internal/cache/cache_call.h"
#include "vigil/internal/cache/replaceable_backend.h"

namespace vigil {

// The next four functions act like CacheReader::FindFresh(), with further conditions. `key` is a full
// key in kCacheDatabase. `data` is backend.data(), which is null on a CacheNode without a group.

// Finds a stored value that no invalidation of this process hides (rule 6 in README.md).
engine::ValueId FindUnhiddenValue(const CacheRef& ref, const CacheBackend& backend,
                                  const engine::CacheReader& data, std::string_view key,
                                  engine::ValueId known, std::string& bytes);
// Finds the value of a pending fill, if this node may serve it.
engine::ValueId FindPendingValue(const CacheRef& ref, const CacheBackend& backend,
                                 const engine::CacheReader* data, std::string_view key,
                                 engine::ValueId known, std::string& bytes);

// Finds a stored value that this node may serve.
[[gnu::always_inline]] inline engine::ValueId FindStoredValue(
    const CacheRef& ref, CacheBackend& backend, const engine::CacheReader& data,
    std::string_view key, engine::ValueId known, std::string& bytes) {
  const Clock& clock = backend.clock();
  const MonoTime confirmed_at = backend.confirmed_at();
  if (confirmed_at != MonoTime::InfiniteFuture() &&
      clock.Mono() >= TrustedUntil(confirmed_at, ref.options.max_staleness))
    return {};
  const engine::ValueId id = ref.cache->local_invalidations.MayCover(key)
                                 ? FindUnhiddenValue(ref, backend, data, key, known, bytes)
                                 : data.FindFresh(key, ref.cache->hash, clock.Wall(), known, bytes);
  if (id) backend.NoteHit(key);
  return id;
}

// Finds a stored value, or else a pending one.
[[gnu::always_inline]] inline engine::ValueId FindFreshValue(
    const CacheRef& ref, CacheBackend& backend, const engine::CacheReader& data,
    std::string_view key, engine::ValueId known, std::string& bytes) {
  const engine::ValueId id = FindStoredValue(ref, backend, data, key, known, bytes);
  return id ? id : FindPendingValue(ref, backend, &data, key, known, bytes);
}

// Returns true if find(key, known, bytes), which acts like FindFreshValue(), finds a value, and
// parse(index, value) succeeds.
[[gnu::always_inline]] inline bool TryHitBy(
    const auto& find, const CacheRef& ref, std::string_view key, size_t index,
    absl::FunctionRef<internal::UntypedCache::Parse> parse) {
  internal::SmallBuffer<1024> stored_key(ref.cache->entry_prefix);
  stored_key.append(key);
  internal::FoundValue value;
  if (ref.decoder == nullptr) {
    if (!find(stored_key.view(), engine::ValueId{}, value.bytes)) return false;
  } else {
    // The object is looked up first, so that the bytes are copied only if they are other ones.
    ObjectTable::Found known = ref.service->objects().Find(*ref.cache, key, ref.decoder);
    const engine::ValueId id = find(stored_key.view(), known.id, value.bytes);
    if (!id) return false;
    if (id == known.id) {
      value.object = std::move(known.object);
    } else {
      internal::DecodedObject decoded = DecodeObject(ref, std::move(value.bytes));
      if (decoded.object == nullptr) return false;
      RememberObject(ref, key, id, decoded);
      value.object = std::move(decoded.object);
    }
  }
  if (!ParsesAsValue(parse, index, value)) return false;
  ref.cache->answers.Add(NamedCache::kHit);
  return true;
}

// Returns true if the application's `key` has a fresh value, and parse(index, value) succeeds.
// `data` is backend.data().
[[gnu::always_inline]] inline bool TryHit(const CacheRef& ref, CacheBackend& backend,
                                          const engine::CacheReader& data, std::string_view key,
                                          size_t index,
                                          absl::FunctionRef<internal::UntypedCache::Parse> parse) {
  const auto find = [&](std::string_view stored_key, engine::ValueId known, std::string& bytes) {
    return FindFreshValue(ref, backend, data, stored_key, known, bytes);
  };
  return TryHitBy(find, ref, key, index, parse);
}

// The same for a CacheNode. Its inner node cannot be replaced during the lookup, but the
// replacement does not wait for the codec.
[[gnu::always_inline]] inline bool TryHit(const CacheRef& ref, const ReplaceableBackend& backend,
                                          std::string_view key, size_t index,
                                          absl::FunctionRef<internal::UntypedCache::Parse> parse) {
  const auto find = [&](std::string_view stored_key, engine::ValueId known, std::string& bytes) {
    const auto inner = backend.inner();
    return inner ? FindFreshValue(ref, *inner, *inner->data(), stored_key, known, bytes)
                 : FindPendingValue(ref, backend, nullptr, stored_key, known, bytes);
  };
  return TryHitBy(find, ref, key, index, parse);
}

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_HIT_PATH_H_
