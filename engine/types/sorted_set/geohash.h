// Geohashes: places as scores, such that near places tend to have near scores.
//
// The map is halved 26 times in each direction, and the 52 choices, longitude and latitude
// in turn, are the bits of the score. So a prefix is a cell of the map, and the places
// in a cell are a range of scores. The map, the bits and the sphere are those of Redis.
//
// Pure.
#ifndef VIGIL_ENGINE_TYPES_SORTED_SET_GEOHASH_H_
#define VIGIL_ENGINE_TYPES_SORTED_SET_GEOHASH_H_

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace vigil::engine {

// In degrees.
struct Coordinates {
  // The middle of the smallest cell. Any score is some place.
  static Coordinates Of(double score);

  bool on_map() const;
  // These two REQUIRE: on_map().
  double Score() const;
  std::string Geohash() const;  // the standard text, whose map includes the poles

  double MetersTo(const Coordinates& other) const;

  double longitude;
  double latitude;
};

// A circle or a box. Invariant: the center is on the map, and the lengths are at least 0.
struct GeoArea {
  // The ranges of scores, each without its end, of at most nine cells that cover the area.
  std::vector<std::pair<double, double>> Cells() const;
  // From the center. nullopt: it is outside.
  std::optional<double> MetersTo(const Coordinates& place) const;

  Coordinates center;
  bool is_box;
  // In meters. Of a circle, both are the radius.
  double half_width;
  double half_height;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_SORTED_SET_GEOHASH_H_
