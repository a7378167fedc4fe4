// The fast path of a node, which answers each hit that neither starts a load nor waits for one. Its
// answer is a fresh value, a stale value or a cached kNotFound, from the stored data or from a
// pending fill. Every read tries this path before creating a CacheCall. In a cache of shared
// objects, a repeated hit allocates nothing.
//
// The path asks CacheCore first, and reads the stored data afterwards. In this order it misses no
// invalidation, because CacheCore keeps each one until the data reflect it (rule 6 in README.md).
//
// Thread-safety: thread-safe. A hit on a fresh stored value takes CacheCore's lock only if the
// InvalidationFilter covers its key.
#ifndef VIGIL_INTERNAL_CACHE_HIT_PATH_H_
#define VIGIL_INTERNAL_CACHE_HIT_PATH_H_

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "vigil/internal/cache/cache_call.h"
#include "vigil/internal/cache/replaceable_backend.h"

namespace vigil {

// The read of one key.
struct HitRequest {
  std::string_view key;  // The application's key.
  absl::FunctionRef<internal::UntypedCache::Parse> parse;
  size_t index = 0;      // Is passed to `parse`.
  bool may_load = true;  // A read that may not load gets no stale value.
};

// The content of an entry that a read may serve.
struct Hit {
  internal::FoundValue value = {};
  bool is_not_found = false;
  bool is_stale = false;
};

// The next two functions return the id of the entry that a read may serve, and fill in `hit`. They
// return an unknown id if there is no such entry, and copy no bytes if its id is `known`. `key` is a
// full key in kCacheDatabase. `data` is backend.data(), which is null on a CacheNode without a group.

// Finds any hit.
engine::ValueId FindAnyHit(const CacheRef& ref, CacheBackend& backend,
                           const engine::CacheReader* data, std::string_view key, bool may_load,
                           engine::ValueId known, Hit& hit);

// Like FindAnyHit(), but first tries the usual hit, which is a fresh stored value. `now` is {} unless
// the caller has read the clock already.
[[gnu::always_inline]] inline engine::ValueId FindHit(const CacheRef& ref, CacheBackend& backend,
                                                      const engine::CacheReader& data,
                                                      std::string_view key, bool may_load,
                                                      engine::ValueId known, Hit& hit,
                                                      MonoTime now = {}) {
  const Clock& clock = backend.clock();
  const MonoTime confirmed_at = backend.confirmed_at();
  const bool is_trusted = confirmed_at == MonoTime::InfiniteFuture() ||
                          (now == MonoTime{} ? clock.Mono() : now) <
                              TrustedUntil(confirmed_at, ref.options.max_staleness);
  if (is_trusted && !ref.cache->local_invalidations.MayCover(key)) {
    if (const auto id = data.FindFresh(key, ref.id, clock.Wall(), known, hit.value.bytes)) {
      backend.NoteHit(key);
      return id;
    }
  }
  return FindAnyHit(ref, backend, &data, key, may_load, known, hit);
}

// Makes and remembers the shared object of `hit`, whose bytes it consumes. Returns null if the bytes
// do not parse. The object of a cached kNotFound is its absl::Status.
std::shared_ptr<const void> MakeObject(const CacheRef& ref, std::string_view key,
                                       engine::ValueId id, Hit& hit);
// Counts the hit on a cached kNotFound, and returns that error.
absl::Status ServeNotFound(const CacheRef& ref, const internal::FoundValue& value);

// Appends both parts of a key in kCacheDatabase, with a single check of the buffer's capacity.
inline void AppendFullKey(std::string_view prefix, std::string_view key,
                          internal::ByteBuffer& out) {
  char* const begin = out.Reserve(prefix.size() + key.size());
  out.EndAt(internal::CopyBytes(key, internal::CopyBytes(prefix, begin)));
}

// Implements TryHit(). find(key, known, hit) acts like FindHit().
[[gnu::always_inline]] inline bool TryHitBy(const auto& find, const CacheRef& ref,
                                            const HitRequest& read, absl::Status& result) {
  internal::SmallBuffer<ObjectTable::kShortKeyBytesMax> key;
  Hit hit;
  if (ref.decoder == nullptr) {
    AppendFullKey(ref.cache->entry_prefix, read.key, key);
    if (!find(key.view(), engine::ValueId{}, hit)) return false;
  } else {
    // Look up the object first, so that the stored bytes are copied only if the object was decoded
    // from different bytes.
    ObjectTable::Found known = ref.service->objects().Find(*ref.cache, read.key, ref.decoder);
    if (known.long_key == nullptr) AppendFullKey(ref.cache->entry_prefix, read.key, key);
    const engine::ValueId id = find(known.long_key ? *known.long_key : key.view(), known.id, hit);
    if (!id) return false;
    if (id != known.id) known.object = MakeObject(ref, read.key, id, hit);
    if (known.object == nullptr) return false;
    hit.value.object.swap(known.object);
  }
  if (hit.is_not_found) {
    result = ServeNotFound(ref, hit.value);
    return true;
  }
  if (!ParsesAsValue(read.parse, read.index, hit.value)) return false;
  ref.cache->answers.Add(hit.is_stale ? NamedCache::kStaleHit : NamedCache::kHit);
  return true;
}

// Returns false if the read needs a CacheCall. Otherwise `read.parse` has received a value, or
// `result` is set to a cached kNotFound. `data` is backend.data().
[[gnu::always_inline]] inline bool TryHit(const CacheRef& ref, CacheBackend& backend,
                                          const engine::CacheReader& data, const HitRequest& read,
                                          absl::Status& result) {
  const auto find = [&](std::string_view key, engine::ValueId known, Hit& hit) {
    return FindHit(ref, backend, data, key, read.may_load, known, hit);
  };
  return TryHitBy(find, ref, read, result);
}

// The same for a CacheNode. Its inner node cannot be replaced during the lookup, but the
// replacement does not wait for the codec.
[[gnu::always_inline]] inline bool TryHit(const CacheRef& ref, ReplaceableBackend& backend,
                                          const HitRequest& read, absl::Status& result) {
  const auto find = [&](std::string_view key, engine::ValueId known, Hit& hit) {
    const MonoTime now = backend.NowIfLeased();
    if (const auto inner = backend.leased_inner(now))
      return FindHit(ref, *inner, *inner->data(), key, read.may_load, known, hit, now);
    const auto kept = backend.inner();
    return FindAnyHit(ref, backend, kept ? kept->data() : nullptr, key, read.may_load, known, hit);
  };
  return TryHitBy(find, ref, read, result);
}

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_HIT_PATH_H_
