#include "vigil/internal/cache/observation.h"

#include <algorithm>

#include "engine/types/signature.h"

namespace vigil {
namespace {

auto NumbersOf(MaybeConst<Observation> auto& seen) {
  return std::tie(seen.end.lineage.value, seen.end.epoch.number, seen.end.epoch.leader.value,
                  seen.end.index, seen.last_mark, seen.last_tag_mark);
}

MissCause WhyMissing(const engine::CacheReader& data, std::string_view key, uint64_t cleared_at,
                     WallTime now) {
  const std::optional<engine::CacheEntry> entry = data.FindHeader(key, now);
  if (!entry) return MissCause::kOrdinary;
  if (cleared_at > entry->load_index) return MissCause::kCleared;
  const bool is_merged = std::ranges::any_of(entry->tags, [&](uint64_t tag) {
    return data.IsMergedAfter({engine::CacheScope::kTag, tag}, entry->load_index);
  });
  return is_merged ? MissCause::kOtherTags : MissCause::kOrdinary;
}

}  // namespace

uint64_t ToAgeMs(MonoTime confirmed_at, MonoTime now) {
  if (confirmed_at == MonoTime{}) return UINT64_MAX;
  return confirmed_at >= now ? 0 : absl::ToInt64Milliseconds(now - confirmed_at) + 1;
}

MonoTime FromAgeMs(uint64_t age_ms, MonoTime asked_at) {
  if (age_ms > INT64_MAX) return {};
  return asked_at + -absl::Milliseconds(static_cast<int64_t>(age_ms));
}

Observation Observe(const engine::CacheReader& data, const LogEnd& end, MonoTime confirmed_at,
                    const CacheQuery& query, WallTime now) {
  using engine::MarkId;
  const MarkId cache =
      MarkId::Of(engine::CacheKeyOf(engine::CacheNameIn(query.key), engine::CacheScope::kCache));
  const uint64_t cleared_at = data.Mark(cache);
  Observation seen{.end = end,
                   .last_mark = std::max(data.Mark(MarkId::Of(query.key)), cleared_at),
                   .last_tag_mark = data.MarkOfTags(query.tags),
                   .stored = data.Find(query.key, cache.hash, now, query.omits_value),
                   .confirmed_at = confirmed_at};
  if (!seen.stored) seen.cause = WhyMissing(data, query.key, cleared_at, now);
  return seen;
}

std::string EncodeQueries(absl::Span<const CacheQuery> queries) {
  std::string bytes;
  internal::TupleWriter(bytes).Add(queries);
  return bytes;
}

absl::StatusOr<std::vector<CacheQuery>> DecodeQueries(std::string_view bytes) {
  internal::TupleReader in(bytes);
  auto queries = in.Read<std::vector<CacheQuery>>();
  if (!in.read_all()) return engine::UnknownArgumentsError();
  return queries;
}

void EncodeObservation(const Observation& seen, internal::ByteBuffer& result) {
  internal::TupleWriter<> out(result);
  out.Add(NumbersOf(seen), seen.stored.has_value());
  if (seen.stored) out.Add(seen.stored->Encode(), seen.stored->cell_expiry().ms);
}

absl::StatusOr<std::vector<Observation>> DecodeObservations(std::string_view bytes) {
  std::vector<Observation> observations;
  internal::TupleReader in(bytes);
  while (!in.done()) {
    Observation& seen = observations.emplace_back();
    auto numbers = NumbersOf(seen);
    in.Read(numbers);
    if (!in.More()) continue;
    const std::string_view cell = in.String();
    engine::CacheEntry entry;
    if (const auto value = entry.DecodeHeader({.value = cell, .expires_at = {in.Integer()}})) {
      entry.value = *value;
      seen.stored = std::move(entry);
    }
  }
  if (!in.read_all()) return engine::UnknownArgumentsError();
  return observations;
}

}  // namespace vigil
