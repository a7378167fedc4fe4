// GeoHandle: named places on the earth, under one key. See handle.h for what holds for all handles.
//
//   auto shops = node->Geo("shops");
//   shops.Add("harbor", {.longitude = 13.36, .latitude = 38.12});
//   auto near = shops.Search({.center = here, .radius = 500, .count = 10});
//
// The key is a sorted set whose scores are geohashes: SortedSet(key) removes, counts and scans
// places. A point is stored to within half a meter. The earth counts as a sphere, so a distance
// may be off by 0.5 %.
#ifndef VIGIL_TYPES_GEO_H_
#define VIGIL_TYPES_GEO_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "vigil/types/handle.h"

#pragma GCC visibility push(default)
namespace vigil {

// A location on the earth, in degrees.
struct GeoPoint {
  double longitude = 0;
  double latitude = 0;

  // Returns whether the coordinates are in the supported range. Calls return kInvalidArgument for
  // an invalid point.
  bool valid() const;
};

struct GeoBox {
  double width = 0;  // The extent from west to east.
  double height = 0;
};

enum class GeoOrder { kNearestFirst = 0, kFarthestFirst = 1, kUnsorted = 2 };

struct GeoQuery {
  // The center of the search area. Set either `center` or `member`. If the key exists, the member
  // must exist, too.
  std::optional<GeoPoint> center = {};
  Owned<std::optional<std::string>> member = {};
  // The shape of the search area. Set either `radius` or `box`.
  std::optional<double> radius = {};
  std::optional<GeoBox> box = {};
  // The unit of `radius`, `box` and the distances in the result, in meters. Use 1000 for
  // kilometers.
  double unit_meters = 1;

  GeoOrder order = GeoOrder::kNearestFirst;
  // Only the first `count` places in `order` are returned.
  uint64_t count = UINT64_MAX;
  // If true, the search stops at the first `count` places that it finds, and sorts only those. This
  // is faster in a crowded area.
  bool any = false;
};

struct GeoMatch {
  std::string member;
  double distance = 0;
  GeoPoint point;
  double score = 0;  // The member's score in the underlying sorted set.
};

struct GeoAddOptions {
  When when = When::kAlways;  // Evaluated for each member.
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
};

struct GeoAddResult {
  uint64_t added = 0;
  uint64_t moved = 0;
};

struct GeoStoreOptions {
  // If true, stores the distances as the scores. The result is then a plain sorted set, not a
  // geospatial index.
  bool distances = false;
  Ack ack = Ack::kDefault;
  std::optional<Duration> timeout = {};
};

template <typename Target = WriteCommands>
class GeoHandle : public Handle {
 public:
  GeoHandle(Target& target, const KeyName& key) : Handle(target, key) {}

  // These add or move places (GEOADD).
  WriteOf<Target, GeoAddResult> Add(OneString member, GeoPoint point,
                                    const GeoAddOptions& options = {}) const;
  WriteOf<Target, GeoAddResult> AddMany(Items<std::pair<std::string_view, GeoPoint>> places,
                                        const GeoAddOptions& options = {}) const;

  // Returns the location of each member, or nullopt for a member that does not exist (GEOPOS).
  ReadOf<Target, std::vector<std::optional<GeoPoint>>> Positions(
      Items<std::string_view> members) const;
  // Like Positions, but returns standard geohashes of 11 characters (GEOHASH).
  ReadOf<Target, std::vector<std::optional<std::string>>> Geohashes(
      Items<std::string_view> members) const;
  // Returns the distance between two members in meters (GEODIST), or kNotFound if either does not
  // exist.
  ReadOf<Target, double> Distance(OneString from, OneString to) const;

  // Returns the places in an area (GEOSEARCH, GEORADIUS). The cost grows with the number of places
  // in and around the area.
  ReadOf<Target, std::vector<GeoMatch>> Search(const GeoQuery& query) const;
  // Replaces this key, of any type, by the places that are found in `source`. Returns their number
  // (GEOSEARCHSTORE).
  WriteOf<Target, uint64_t> StoreSearch(OneString source, const GeoQuery& query,
                                        const GeoStoreOptions& options = {}) const;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_TYPES_GEO_H_
