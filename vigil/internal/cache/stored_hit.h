// The fast path for a hit in a node's stored data. Every read tries this path before creating a
// CacheCall.
//
// Thread-safety: thread-safe. Does not take CacheCore's lock.
#ifndef VIGIL_INTERNAL_CACHE_STORED_HIT_H_
#define VIGIL_INTERNAL_CACHE_STORED_HIT_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "vigil/internal/cache/cache_call.h"
#include "vigil/internal/cache/replaceable_backend.h"

namespace vigil {

// Like CacheReader::FindFresh(), but only finds a value that this node may serve. `data` is
// backend.data(), and `key` is a full key in kCacheDatabase.
[[gnu::always_inline]] inline engine::ValueId FindStoredValue(
    const CacheRef& ref, CacheBackend& backend, const engine::CacheReader* data,
    std::string_view key, engine::ValueId known, std::string& bytes) {
  // Skip the fast path while an invalidation of this process may cover the key, and may not have
  // reached the stored data. Checking this before reading the data cannot miss an invalidation,
  // because CacheCore stops counting one only after the data reflect it.
  if (data == nullptr || ref.cache->local_invalidations.MayCover(key)) return {};
  const Clock& clock = backend.clock();
  const MonoTime confirmed_at = backend.confirmed_at();
  if (confirmed_at != MonoTime::InfiniteFuture() &&
      clock.Mono() >= TrustedUntil(confirmed_at, ref.options.max_staleness))
    return {};
  const engine::ValueId id = data->FindFresh(key, ref.cache->hash, clock.Wall(), known, bytes);
  if (id) backend.NoteHit(key);
  return id;
}

// Returns true if find(key, known, bytes), which acts like FindStoredValue(), finds a value, and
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

// Returns true if `key` has a fresh value in `data` and parse(index, value) succeeds. `data` is
// backend.data().
[[gnu::always_inline]] inline bool TryStoredHit(
    const CacheRef& ref, CacheBackend& backend, const engine::CacheReader* data,
    std::string_view key, size_t index, absl::FunctionRef<internal::UntypedCache::Parse> parse) {
  const auto find = [&](std::string_view stored_key, engine::ValueId known, std::string& bytes) {
    return FindStoredValue(ref, backend, data, stored_key, known, bytes);
  };
  return TryHitBy(find, ref, key, index, parse);
}

// The same for a CacheNode. Its inner node cannot be replaced during the lookup, but the
// replacement does not wait for the codec.
[[gnu::always_inline]] inline bool TryStoredHit(
    const CacheRef& ref, const ReplaceableBackend& backend, std::string_view key, size_t index,
    absl::FunctionRef<internal::UntypedCache::Parse> parse) {
  const auto find = [&](std::string_view stored_key, engine::ValueId known, std::string& bytes) {
    const auto inner = backend.inner();
    return inner ? FindStoredValue(ref, *inner, inner->data(), stored_key, known, bytes)
                 : engine::ValueId{};
  };
  return TryHitBy(find, ref, key, index, parse);
}

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_STORED_HIT_H_
