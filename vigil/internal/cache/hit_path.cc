#include "vigil/internal/cache/hit_path.h"

namespace vigil {

// CacheCore needs the entry's tags, so the entry is read twice. The ids show whether both reads have
// found the same entry.
[[gnu::noinline]] engine::ValueId FindUnhiddenValue(const CacheRef& ref,
                                                    const CacheBackend& backend,
                                                    const engine::CacheReader& data,
                                                    std::string_view key, engine::ValueId known,
                                                    std::string& bytes) {
  const WallTime now = backend.clock().Wall();
  const engine::CacheReader::TaggedValue value = data.FindTags(key, now);
  if (!value.id) return {};
  const LogEnd end = backend.log_end().value();
  const CacheCore::Marks marks{
      engine::MarkId::Of(key).hash, ref.cache->hash, {value.tags.data(), value.tags.size()}};
  if (ref.service->WithCore([&](CacheCore& core) { return core.HidesEntry(marks, end); }))
    return {};
  const engine::ValueId id = data.FindFresh(key, ref.cache->hash, now, known, bytes);
  return id == value.id ? id : engine::ValueId{};
}

[[gnu::noinline]] engine::ValueId FindPendingValue(const CacheRef& ref, const CacheBackend& backend,
                                                   const engine::CacheReader* data,
                                                   std::string_view key, engine::ValueId known,
                                                   std::string& bytes) {
  if (ref.service->stopped()) return {};
  const WallTime now = backend.clock().Wall();
  const PendingValue pending =
      ref.service->WithCore([&](CacheCore& core) { return core.FindPending(key, now); });
  const engine::CacheEntry* const entry = pending.entry.get();
  if (entry == nullptr || entry->kind != engine::CacheEntry::Kind::kValue ||
      entry->fresh_until <= now)
    return {};

  const MonoTime confirmed_at = backend.confirmed_at();
  const LogEnd end = backend.log_end().value();
  const Observation seen =
      data == nullptr ? Observation{.end = end}
                      : ObserveMarks(*data, end, confirmed_at, key, ref.cache->hash, entry->tags);
  if (!pending.IsCurrentIn(seen) ||
      backend.clock().Mono() >= pending.TrustedUntil(seen, ref.options.max_staleness))
    return {};
  if (entry->id != known) bytes = entry->value;
  return entry->id;
}

}  // namespace vigil
