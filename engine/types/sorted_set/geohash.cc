#include "engine/types/sorted_set/geohash.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <numbers>

namespace vigil::engine {
namespace {

constexpr int kGeoLevels = 26;
constexpr double kLongitudeMax = 180;
constexpr double kLatitudeMax = 85.05112878;  // The limit of Web Mercator, EPSG:3857.
constexpr double kEarthRadiusMeters = 6372797.560856;
constexpr double kHalfEquatorMeters = 20037726.37;
constexpr double kDegree = std::numbers::pi / 180;

// Divides [-max, max) into 2^level parts, and returns the index of the part that contains
// `degrees`. The index is not clamped if `degrees` is outside that range.
int64_t UnboundedPart(double degrees, double max, int level) {
  return static_cast<int64_t>(std::floor(std::ldexp((degrees + max) / (2 * max), level)));
}

int64_t PartOf(double degrees, double max, int level = kGeoLevels) {
  return std::clamp<int64_t>(UnboundedPart(degrees, max, level), 0, (1 << level) - 1);
}

double MiddleOf(double part, double max) {
  const auto edge = [max](double i) { return i / (1 << kGeoLevels) * (2 * max) - max; };
  return std::min((edge(part) + edge(part + 1)) / 2, max);
}

// Interleaves only the low `level` bits of `column` and `row`, so columns wrap around the earth.
int64_t Interleave(int64_t column, int64_t row, int level = kGeoLevels) {
  int64_t bits = 0;
  while (level-- > 0) bits = bits << 2 | (column >> level & 1) << 1 | (row >> level & 1);
  return bits;
}

uint32_t EvenBits(uint64_t bits) {
  uint32_t even = 0;
  for (int i = 0; bits != 0; ++i, bits >>= 2) even |= static_cast<uint32_t>(bits & 1) << i;
  return even;
}

// Returns the level whose cells are two to four times as wide as `meters` at the equator. Redis
// starts at the same level, so unsorted results mostly come in Redis' order.
int LevelFor(double meters) {
  int level = 1;
  while (level < kGeoLevels && std::ldexp(meters, level + 1) < kHalfEquatorMeters) ++level;
  return level;
}

}  // namespace

Coordinates Coordinates::Of(double score) {
  const auto bits =
      static_cast<uint64_t>(std::abs(score) < 0x1p63 ? static_cast<int64_t>(score) : 0);
  return {MiddleOf(EvenBits(bits >> 1), kLongitudeMax), MiddleOf(EvenBits(bits), kLatitudeMax)};
}

bool Coordinates::on_map() const {
  return std::abs(longitude) <= kLongitudeMax && std::abs(latitude) <= kLatitudeMax;
}

double Coordinates::Score() const {
  return static_cast<double>(
      Interleave(PartOf(longitude, kLongitudeMax), PartOf(latitude, kLatitudeMax)));
}

std::string Coordinates::Geohash() const {
  const int64_t bits = Interleave(PartOf(longitude, kLongitudeMax), PartOf(latitude, 90));
  std::string text;
  for (int shift = 2 * kGeoLevels - 5; shift >= 0; shift -= 5)
    text += "0123456789bcdefghjkmnpqrstuvwxyz"[bits >> shift & 31];
  return text + '0';  // Redis pads to 11 characters
}

// The haversine formula.
double Coordinates::MetersTo(const Coordinates& other) const {
  const double from = latitude * kDegree, to = other.latitude * kDegree;
  const double east = std::sin((other.longitude * kDegree - longitude * kDegree) / 2);
  if (east == 0) return kEarthRadiusMeters * std::abs(to - from);
  const double north = std::sin((to - from) / 2);
  const double haversine = north * north + std::cos(from) * std::cos(to) * east * east;
  return 2 * kEarthRadiusMeters * std::asin(std::sqrt(std::min(haversine, 1.0)));
}

std::vector<std::pair<double, double>> GeoArea::Cells() const {
  const auto angle = [](double meters) {
    return std::min(meters / kEarthRadiusMeters, std::numbers::pi);
  };
  // Compute the extent of the area in degrees. A degree of longitude is shortest at the edge
  // nearest to a pole, so measure the width there.
  const double up = angle(half_height) / kDegree;
  const double polar = std::min(std::abs(center.latitude) + up, kLatitudeMax);
  const double sine = std::sin(angle(half_width) / 2) / std::cos(polar * kDegree);
  const double across = 2 * std::asin(std::min(sine, 1.0)) / kDegree;

  constexpr std::pair<int, int> kNeighbors[] = {{0, 0}, {0, 1},  {0, -1}, {1, 0},  {-1, 0},
                                                {1, 1}, {-1, 1}, {1, -1}, {-1, -1}};
  for (int level = LevelFor(is_box ? std::hypot(half_width, half_height) : half_width);; --level) {
    const auto column = [&](double offset) {
      return UnboundedPart(center.longitude + offset, kLongitudeMax, level);
    };
    const auto row = [&](double offset) {
      return PartOf(center.latitude + offset, kLatitudeMax, level);
    };
    const int64_t x = column(0), west = x - column(-across), east = column(across) - x;
    const int64_t y = row(0), south = y - row(-up), north = row(up) - y;
    if (level > 1 && std::max({west, east, south, north}) > 1) continue;

    const double scores = std::ldexp(1, 2 * (kGeoLevels - level));
    std::vector<std::pair<double, double>> cells;
    for (const auto& [dx, dy] : kNeighbors) {
      if (dx < -west || dx > east || dy < -south || dy > north) continue;
      const double first = scores * static_cast<double>(Interleave(x + dx, y + dy, level));
      const std::pair cell(first, first + scores);
      if (std::ranges::find(cells, cell) == cells.end()) cells.push_back(cell);
    }
    return cells;
  }
}

std::optional<double> GeoArea::MetersTo(const Coordinates& place) const {
  const Coordinates corner{center.longitude, place.latitude};
  if (is_box && (center.MetersTo(corner) > half_height || place.MetersTo(corner) > half_width))
    return std::nullopt;
  const double meters = center.MetersTo(place);
  if (!is_box && meters > half_width) return std::nullopt;
  return meters;
}

}  // namespace vigil::engine
