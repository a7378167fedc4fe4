// Geohashes: encodes places on the earth as scores of a sorted set, such that nearby places tend to
// have similar scores.
//
// The map is halved 26 times in each direction, and the 52 choices, longitude and latitude in turn,
// are the bits of the score. So a prefix is a cell of the map, and the places in a cell are a range
// of scores. The map, the bits and the sphere are those of Redis.
//
// Pure.
#ifndef VIGIL_ENGINE_TYPES_SORTED_SET_GEOHASH_H_
#define VIGIL_ENGINE_TYPES_SORTED_SET_GEOHASH_H_

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace vigil::engine {

// A point on the earth, in degrees.
struct Coordinates {
  // Returns the center of the smallest cell that `score` encodes. Accepts any score.
  static Coordinates Of(double score);

  bool on_map() const;
  // REQUIRES, for Score() and Geohash(): on_map().
  double Score() const;
  std::string Geohash() const;  // Returns the standard geohash, whose map includes the poles.

  double MetersTo(const Coordinates& other) const;

  double longitude;
  double latitude;
};

// A circle or a box. Invariant: the center is on the map, and the lengths are at least 0.
struct GeoArea {
  // Returns the half-open score ranges of at most nine cells that cover the area.
  std::vector<std::pair<double, double>> Cells() const;
  // Returns the distance from the center to `place`, or nullopt if `place` is outside the area.
  std::optional<double> MetersTo(const Coordinates& place) const;

  Coordinates center;
  bool is_box;
  // The extent in meters. For a circle, both values are the radius.
  double half_width;
  double half_height;
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_TYPES_SORTED_SET_GEOHASH_H_
