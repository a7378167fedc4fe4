// The rules (command implementations) of geospatial indexes, which are sorted sets whose scores are
// geohashes. In the lists of arguments below, a point is a longitude and a latitude, and a query is
// a vigil::GeoQuery.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/sprintf.h"
#include "engine/types/sorted_set/geohash.h"
#include "engine/types/sorted_set/sorted_set.h"

namespace vigil::engine {
namespace {

// GeoRefuse and the GeoTake functions return nullopt after failing the rule.
std::nullopt_t GeoRefuse(Invocation& op, const std::string& why) {
  op.Fail(absl::InvalidArgumentError(why));
  return std::nullopt;
}

std::optional<Coordinates> GeoTakePoint(Invocation& op) {
  const Coordinates point{op.in.Real(), op.in.Real()};
  if (point.on_map()) return point;
  return GeoRefuse(
      op, Sprintf("invalid longitude,latitude pair %f,%f", point.longitude, point.latitude));
}

std::optional<Coordinates> GeoTakeCenter(Invocation& op, const SortedSet& set) {
  const bool by_point = op.in.More();
  const auto point = by_point ? GeoTakePoint(op) : std::nullopt;
  if (op.in.More() == by_point) return GeoRefuse(op, "a search needs either a center or a member");
  if (by_point) return point;
  const std::optional<double> score = set.Score(op.in.String());
  if (score || set.size() == 0) return Coordinates::Of(score.value_or(0));
  return GeoRefuse(op, "could not decode requested zset member");
}

std::optional<GeoArea> GeoTakeArea(Invocation& op, const SortedSet& set, double unit) {
  const std::optional<Coordinates> center = GeoTakeCenter(op, set);
  if (!center) return std::nullopt;
  const bool is_circle = op.in.More();
  const double radius = is_circle ? op.in.Real() * unit : 0;
  GeoArea area{*center, op.in.More(), radius, radius};
  if (area.is_box == is_circle) return GeoRefuse(op, "a search needs either a radius or a box");
  if (area.is_box) {
    area.half_width = op.in.Real() * unit / 2;
    area.half_height = op.in.Real() * unit / 2;
  }
  if (unit > 0 && area.half_width >= 0 && area.half_height >= 0) return area;
  return GeoRefuse(op, "lengths cannot be negative, and the unit must be positive");
}

struct GeoHit {
  double distance;  // in the query's unit
  SortedSet::Entry entry;
};

// Runs the query on the key `i`.
std::vector<GeoHit> GeoFind(Invocation& op, size_t i) {
  // Mirrors vigil::GeoOrder.
  enum Order : int64_t { kNearestFirst = 0, kFarthestFirst = 1, kUnsorted = 2 };
  const auto set = SortedSet::Open(op, i);
  const double unit = op.in.Real();
  const auto area = set ? GeoTakeArea(op, *set, unit) : std::nullopt;
  if (!area) return {};
  const int64_t order = op.in.Integer();
  const uint64_t count = op.in.Unsigned();
  const uint64_t enough = op.in.Bool() || order == kUnsorted ? count : UINT64_MAX;

  std::vector<GeoHit> hits;
  for (const auto& [first, end] : area->Cells()) {
    set->Visit({set->CountBelow(first, false), set->CountBelow(end, false)},
               [&](const SortedSet::Entry& entry) {
                 if (hits.size() == enough) return false;
                 if (const auto meters = area->MetersTo(Coordinates::Of(entry.score)))
                   hits.push_back({*meters / unit, entry});
                 return true;
               });
  }
  if (order != kUnsorted) {
    std::ranges::stable_sort(hits, {}, [order](const GeoHit& hit) {
      return order == kFarthestFirst ? -hit.distance : hit.distance;
    });
  }
  if (hits.size() > count) hits.resize(count);
  return hits;
}

// Arguments: ScoreUpdate::When, list of (member, point).
// Result: the number of members added, the number moved.
void GeoAdd(Invocation& op, SortedSet& set) {
  ScoreUpdate update{.when = op.in.Integer()};
  while (op.in.More()) {
    const std::string_view member = op.in.String();
    const std::optional<Coordinates> point = GeoTakePoint(op);
    if (!point) return;
    update.Apply(op, set, {point->Score(), member});
  }
  op.out.Add(update.added, update.updated);
}

// Arguments: as_text, list of members. Result: list of optional points, or of geohashes if as_text.
void GeoPositions(Invocation& op, SortedSet& set) {
  const bool as_text = op.in.Bool();
  while (op.in.More()) {
    const std::optional<double> score = set.Score(op.in.String());
    op.out.Item(score.has_value());
    if (!score) continue;
    const Coordinates point = Coordinates::Of(*score);
    if (as_text) {
      op.out.Add(point.Geohash());
    } else {
      op.out.Add(point.longitude, point.latitude);
    }
  }
  op.out.End();
}

// Arguments: two members. Result: their distance in meters, if both exist.
void GeoDistance(Invocation& op, SortedSet& set) {
  const std::optional<double> from = set.Score(op.in.String());
  const std::optional<double> to = set.Score(op.in.String());
  op.out.Add(from && to);
  if (from && to) op.out.Add(Coordinates::Of(*from).MetersTo(Coordinates::Of(*to)));
}

// Arguments: query. Result: list of (member, distance, point, score).
void GeoSearch(Invocation& op) {
  for (const auto& [distance, entry] : GeoFind(op, 0)) {
    const Coordinates point = Coordinates::Of(entry.score);
    op.out.Item(entry.member, distance, point.longitude, point.latitude, entry.score);
  }
  op.out.End();
}

// Searches the second key, and stores the hits in the first key.
// Arguments: whether to store distances as scores, query. Result: the number of hits.
void GeoStoreSearch(Invocation& op) {
  const bool distances = op.in.Bool();
  SortedSet result = SortedSet::Replace(op);
  for (const auto& [distance, entry] : GeoFind(op, 1))
    result.Put({distances ? distance : entry.score, entry.member});
  op.out.Add(result.size());
}

constexpr Rule kGeoRules[] = {
    {"geo.add", "2[sdd]", Rule::kWrites, OnSortedSet<GeoAdd>},
    {"geo.positions", "b[s]", Rule::kReads, OnSortedSet<GeoPositions>},
    {"geo.distance", "ss", Rule::kReads, OnSortedSet<GeoDistance>},
    {"geo.search", "d(dd)(s)(d)(dd)2ib", Rule::kReads, GeoSearch},
    {"geo.store_search", "bd(dd)(s)(d)(dd)2ib", Rule::kWrites, GeoStoreSearch},
};

}  // namespace

absl::Span<const Rule> GeoRules() { return kGeoRules; }

}  // namespace vigil::engine
