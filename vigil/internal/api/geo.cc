#include "vigil/types/geo.h"

#include <cmath>

#include "vigil/internal/api/handle_call.h"

namespace vigil {

auto TupleMembers(MaybeConst<GeoPoint> auto& s) { return std::tie(s.longitude, s.latitude); }
auto TupleMembers(MaybeConst<GeoBox> auto& s) { return std::tie(s.width, s.height); }
auto TupleMembers(MaybeConst<GeoQuery> auto& s) {
  return std::tie(s.unit_meters, s.center, s.member, s.radius, s.box, s.order, s.count, s.any);
}
auto TupleMembers(MaybeConst<GeoMatch> auto& s) {
  return std::tie(s.member, s.distance, s.point, s.score);
}
auto TupleMembers(MaybeConst<GeoAddResult> auto& s) { return std::tie(s.added, s.moved); }

bool GeoPoint::valid() const {
  return std::abs(longitude) <= 180 && std::abs(latitude) <= 85.05112878;
}

template <typename Target>
WriteOf<Target, GeoAddResult> GeoHandle<Target>::Add(OneString member, GeoPoint point,
                                                     const GeoAddOptions& options) const {
  return AddMany({{member, point}}, options);
}

template <typename Target>
WriteOf<Target, GeoAddResult> GeoHandle<Target>::AddMany(
    Items<std::pair<std::string_view, GeoPoint>> places, const GeoAddOptions& options) const {
  return WriteCall(*this, "geo.add", options, options.when, places);
}

template <typename Target>
ReadOf<Target, std::vector<std::optional<GeoPoint>>> GeoHandle<Target>::Positions(
    Items<std::string_view> members) const {
  return ReadCall(*this, "geo.positions", false, members);
}

template <typename Target>
ReadOf<Target, std::vector<std::optional<std::string>>> GeoHandle<Target>::Geohashes(
    Items<std::string_view> members) const {
  return ReadCall(*this, "geo.positions", true, members);
}

template <typename Target>
ReadOf<Target, double> GeoHandle<Target>::Distance(OneString from, OneString to) const {
  return ReadCall(*this, "geo.distance", from, to).OrNotFound();
}

template <typename Target>
ReadOf<Target, std::vector<GeoMatch>> GeoHandle<Target>::Search(const GeoQuery& query) const {
  return ReadCall(*this, "geo.search", query);
}

template <typename Target>
WriteOf<Target, uint64_t> GeoHandle<Target>::StoreSearch(OneString source, const GeoQuery& query,
                                                         const GeoStoreOptions& options) const {
  return WriteCall(*this, {"geo.store_search", {source}}, options, options.distances, query);
}

template class GeoHandle<WriteCommands>;
template class GeoHandle<Async>;

}  // namespace vigil
