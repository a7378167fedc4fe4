#include "vigil/internal/cache/hit_path.h"

#include <thread>

namespace vigil {
namespace {

using engine::CacheEntry;
using engine::ValueId;
using Header = engine::CacheReader::Header;

internal::DecodedObject NotFoundObject(const std::string& message) {
  constexpr size_t kStatusBytes = 96;  // What an absl::Status allocates besides its message.
  return {std::make_shared<const absl::Status>(absl::NotFoundError(message)),
          [bytes = kStatusBytes + message.size()] { return bytes; }};
}

// Hits share the decoding of a value only from this size on, because sharing takes a lock of all keys.
constexpr size_t kSharedDecodeBytesMin = 64 << 10;

[[gnu::noinline]] internal::DecodedObject DecodeOnce(const CacheRef& ref, std::string_view key,
                                                     ValueId id, std::string& bytes) {
  const auto decode = [&] { return DecodeObject(ref, std::move(bytes)); };
  return ref.service->decodes().Join(*ref.cache, key, ref.decoder)->Run(id, decode);
}

// One run of FindAnyHit(). It chooses the entry that CacheCore::Decide() would choose: a fresh stored
// entry, or else the pending fill, or else a stale stored entry.
struct HitLookup {
  ValueId Run() const;
  ValueId ServePending(const PendingValue& pending, const Observation& seen) const;
  ValueId ServeStored(const Header& stored, bool is_stale) const;
  bool ServesStale(CacheEntry::Kind kind, const StaleValue& value, const Observation& seen) const;
  Observation ObserveMarksOf(absl::Span<const uint64_t> tags) const;

  const CacheRef& ref;
  CacheBackend& backend;
  const engine::CacheReader* const data;
  const std::string_view key;
  const bool may_load;
  const ValueId known;
  Hit& hit;
  const MonoTime confirmed_at = backend.confirmed_at();
  const WallTime now = backend.clock().Wall();
  const MonoTime mono = backend.clock().Mono();
};

ValueId HitLookup::Run() const {
  const Header stored = data == nullptr ? Header() : data->FindHeader(key, now);
  // The header of an absent entry is that of a tombstone.
  const bool is_stored =
      stored.kind != CacheEntry::Kind::kTombstone && stored.version == ref.id.version;
  const bool is_trusted = is_stored && mono < TrustedUntil(confirmed_at, ref.options.max_staleness);
  const bool is_fresh = is_trusted && now < stored.fresh_until;
  if (is_fresh && ServeStored(stored, /*is_stale=*/false)) return stored.id;
  if (ref.service->stopped()) return {};

  const PendingValue pending = ref.service->WithCore([&](CacheCore& core) {
    return core.FindPending({key, ref.id.version}, now);
  });
  const bool is_replaced =
      stored.id && stored.version == ref.id.version && pending.YieldsTo(stored.load_index);
  if (pending.entry != nullptr && !is_replaced) {
    const Observation seen = ObserveMarksOf(pending.entry->tags);
    if (pending.IsCurrentIn(seen)) return ServePending(pending, seen);
  }

  if (!is_stored || is_fresh) return {};
  const StaleValue stale{{stored.load_index, stored.fresh_until}, is_trusted};
  if (!ServesStale(stored.kind, stale, ObserveMarksOf({}))) return {};
  return ServeStored(stored, /*is_stale=*/true);
}

ValueId HitLookup::ServePending(const PendingValue& pending, const Observation& seen) const {
  const CacheEntry& entry = *pending.entry;
  if (entry.kind == CacheEntry::Kind::kTombstone) return {};
  const bool is_trusted = mono < pending.TrustedUntil(seen, ref.options.max_staleness);
  const bool is_stale = !is_trusted || entry.fresh_until <= now;
  if (is_stale && !ServesStale(entry.kind, {EntryVersion::Of(entry), is_trusted}, seen)) return {};
  if (entry.id != known) hit.value.bytes = entry.value;
  hit.is_not_found = entry.kind == CacheEntry::Kind::kNotFound;
  hit.is_stale = is_stale;
  return entry.id;
}

// CacheCore needs the entry's tags, so the entry is read twice. The ids show whether both reads have
// found the same entry.
ValueId HitLookup::ServeStored(const Header& stored, bool is_stale) const {
  if (ref.cache->local_invalidations.MayCover(key)) {
    const LogEnd end = backend.log_end().value();
    const CacheCore::Marks marks{
        engine::MarkId::Of(key).hash, ref.cache->hash, {stored.tags.data(), stored.tags.size()}};
    if (ref.service->WithCore([&](CacheCore& core) { return core.HidesEntry(marks, end); }))
      return {};
  }
  if (data->FindValue(key, ref.cache->hash, now, known, hit.value.bytes) != stored.id) return {};
  backend.NoteHit(key);
  hit.is_not_found = stored.kind == CacheEntry::Kind::kNotFound;
  hit.is_stale = is_stale;
  return stored.id;
}

bool HitLookup::ServesStale(CacheEntry::Kind kind, const StaleValue& value,
                            const Observation& seen) const {
  if (!may_load || kind != CacheEntry::Kind::kValue) return false;
  return ref.service->WithCore([&](CacheCore& core) {
    // A loader that asks for its own key gets an error from its CacheCall.
    return core.ServesStale(key, ref.options, value, seen, now, mono) &&
           !core.IsInLoaderOf({key, ref.id.version}, std::this_thread::get_id());
  });
}

Observation HitLookup::ObserveMarksOf(absl::Span<const uint64_t> tags) const {
  const LogEnd end = backend.log_end().value();
  if (data == nullptr) return {.end = end};
  return ObserveMarks(*data, end, confirmed_at, key, ref.cache->hash, tags);
}

}  // namespace

[[gnu::noinline, gnu::flatten]] ValueId FindAnyHit(const CacheRef& ref, CacheBackend& backend,
                                                   const engine::CacheReader* data,
                                                   std::string_view key, bool may_load,
                                                   ValueId known, Hit& hit) {
  return HitLookup{ref, backend, data, key, may_load, known, hit}.Run();
}

[[gnu::noinline]] std::shared_ptr<const void> MakeObject(const CacheRef& ref, std::string_view key,
                                                         ValueId id, Hit& hit) {
  const internal::DecodedObject decoded = hit.is_not_found ? NotFoundObject(hit.value.bytes)
                                          : hit.value.bytes.size() < kSharedDecodeBytesMin
                                              ? DecodeObject(ref, std::move(hit.value.bytes))
                                              : DecodeOnce(ref, key, id, hit.value.bytes);
  if (decoded.object != nullptr) RememberObject(ref, key, id, decoded);
  return decoded.object;
}

[[gnu::noinline]] absl::Status ServeNotFound(const CacheRef& ref,
                                             const internal::FoundValue& value) {
  ref.cache->answers.Add(NamedCache::kHit);
  if (ref.decoder == nullptr) return absl::NotFoundError(value.bytes);
  return *static_cast<const absl::Status*>(value.object.get());
}

}  // namespace vigil
