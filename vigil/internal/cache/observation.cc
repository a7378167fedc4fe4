#include "vigil/internal/cache/observation.h"

#include <algorithm>

#include "engine/types/signature.h"

namespace vigil {
namespace {

auto NumbersOf(MaybeConst<Observation> auto& seen) {
  return std::tie(seen.end.lineage.value, seen.end.epoch.number, seen.end.epoch.leader.value,
                  seen.end.index, seen.last_mark, seen.last_tag_mark);
}

MissCause WhyMissing(const engine::CacheReader& data, std::string_view key, uint64_t cache,
                     WallTime now) {
  const engine::CacheReader::Header entry = data.FindHeader(key, now);
  if (!entry.id) return data.HasExpired(key, now) ? MissCause::kExpired : MissCause::kOrdinary;
  if (data.Mark({engine::CacheScope::kCache, cache}) > entry.load_index) return MissCause::kCleared;
  const bool is_merged = std::ranges::any_of(entry.tags, [&](uint64_t tag) {
    return data.IsMergedAfter({engine::CacheScope::kTag, tag}, entry.load_index);
  });
  return is_merged ? MissCause::kOtherTags : MissCause::kOrdinary;
}

}  // namespace

bool Observation::Allows(const LogEnd& began, uint64_t mark) const {
  if (!end.epoch || mark == kUnknownMark) return began == end;
  return began.SameEpochAs(end) && mark <= began.index;
}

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
  const std::string clear_key =
      engine::CacheKeyOf(engine::CacheNameIn(query.key), engine::CacheScope::kCache);
  const uint64_t cache = engine::MarkId::Of(clear_key).hash;
  Observation seen = ObserveMarks(data, end, confirmed_at, query.key, cache, query.tags);
  seen.stored = data.Find(query.key, cache, now);
  if (!seen.stored) seen.cause = WhyMissing(data, query.key, cache, now);
  return seen;
}

Observation ObserveMarks(const engine::CacheReader& data, const LogEnd& end, MonoTime confirmed_at,
                         std::string_view key, uint64_t cache, absl::Span<const uint64_t> tags) {
  return {.end = end,
          .last_mark = std::max(data.Mark(engine::MarkId::Of(key)),
                                data.Mark({engine::CacheScope::kCache, cache})),
          .last_tag_mark = data.MarkOfTags(tags),
          .confirmed_at = confirmed_at};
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
