// The geospatial commands: GEOADD, GEOSEARCH and related commands.
#include "vigil/types/geo.h"

#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/sprintf.h"
#include "vigil/redis/resp/text.h"
#include "vigil/redis/types/arguments.h"
#include "vigil/redis/types/groups.h"
#include "vigil/types/sorted_set.h"

namespace vigil::redis {
namespace {

std::optional<GeoPoint> GeoParsePoint(Call& call, size_t i) {
  const auto longitude = ParseDouble(call, i);
  const auto latitude = longitude ? ParseDouble(call, i + 1) : std::nullopt;
  if (!latitude) return std::nullopt;
  if (const GeoPoint point{*longitude, *latitude}; point.valid()) return point;
  return Refuse(call, Sprintf("ERR invalid longitude,latitude pair %f,%f", *longitude, *latitude));
}

// Parses the distance unit at argument `i`, and returns its length in meters.
std::optional<double> GeoParseUnit(Call& call, size_t i) {
  if (Is(call[i], "m")) return 1;
  if (Is(call[i], "km")) return 1000;
  if (Is(call[i], "ft")) return 0.3048;
  if (Is(call[i], "mi")) return 1609.34;
  return Refuse(call, "ERR unsupported unit provided. please use M, KM, FT, MI");
}

void GeoReplyPoint(Call& call, const GeoPoint& point) {
  call.reply.Array(2);
  call.reply.Double(point.longitude);
  call.reply.Double(point.latitude);
}

void GeoReplyDistance(Call& call, double distance) { call.reply.Bulk(Sprintf("%.4f", distance)); }

void GeoAdd(Call& call) {
  bool nx = false, xx = false, ch = false;
  size_t i = ParseFlags(call, 2, {{"nx", &nx}, {"xx", &xx}, {"ch", &ch}});
  if (i == call.size() || (call.size() - i) % 3 != 0 || (nx && xx))
    return call.reply.Error(kSyntaxError);
  std::vector<std::pair<std::string_view, GeoPoint>> places;
  for (; i < call.size(); i += 3) {
    const std::optional<GeoPoint> point = GeoParsePoint(call, i);
    if (!point) return;
    places.emplace_back(call[i + 2], *point);
  }
  GeoAddOptions options;
  if (nx || xx) options.when = nx ? When::kIfAbsent : When::kIfPresent;
  const auto result = call.data().Geo(call.Key(1)).AddMany(places, options);
  if (!call.Check(result)) return;
  const auto [added, moved] = result->value;
  if (added + moved > 0) call.Notify(EventClass::kSortedSet, "zadd", call[1]);
  call.reply.Integer(static_cast<int64_t>(added + (ch ? moved : 0)));
}

void GeoPos(Call& call) {
  const auto points = call.data().Geo(call.Key(1)).Positions(call.arguments.subspan(2));
  if (!call.Check(points)) return;
  call.reply.Array(points->size());
  for (const auto& point : *points) {
    if (point) {
      GeoReplyPoint(call, *point);
    } else {
      call.reply.NullArray();
    }
  }
}

void GeoHash(Call& call) {
  const auto hashes = call.data().Geo(call.Key(1)).Geohashes(call.arguments.subspan(2));
  if (call.Check(hashes)) ReplyOptionalBulks(call.reply, *hashes);
}

void GeoDist(Call& call) {
  if (call.size() > 5) return call.reply.Error(kSyntaxError);
  const auto unit = call.size() == 5 ? GeoParseUnit(call, 4) : 1;
  if (!unit) return;
  const auto meters = call.data().Geo(call.Key(1)).Distance(call[2], call[3]);
  if (!CheckUnlessMissing(call, meters)) return;
  if (meters.ok()) {
    GeoReplyDistance(call, *meters / *unit);
  } else {
    call.reply.Null();
  }
}

enum class GeoSyntax { kRadius, kRadiusByMember, kSearch };

// Executes one call of GEOSEARCH, GEORADIUS or one of their variants. A parsing or validating
// method that returns false has replied with an error.
class GeoSearchCommand {
 public:
  GeoSearchCommand(Call& call, GeoSyntax syntax) : call_(call), syntax_(syntax) {
    if (is_search() && call.command.has(kWrite)) destination_ = call[next_++];
    source_ = call.Key(next_++);
  }

  void Run() {
    const auto size = call_.data().SortedSet(source_).Size();
    if (!call_.Check(size)) return;
    source_exists_ = *size > 0;
    if (!Parse() || !Validate()) return;
    if (query_.count != UINT64_MAX && !query_.any && query_.order == GeoOrder::kUnsorted)
      query_.order = GeoOrder::kNearestFirst;
    if (!destination_) return ReplyMatches();
    const auto destination = call_.data().Geo({*destination_, {call_.database()}});
    StoreResult(call_, EventClass::kSortedSet, is_search() ? "geosearchstore" : "georadiusstore",
                *destination_,
                [&] { return destination.StoreSearch(source_.name, query_, store_); });
  }

 private:
  bool is_search() const { return syntax_ == GeoSyntax::kSearch; }
  size_t details() const { return size_t{with_distance_} + with_hash_ + with_coordinates_; }

  bool Take(std::string_view keyword, size_t operands = 0) {
    const bool found = next_ + operands < call_.size() && Is(call_[next_], keyword);
    next_ += found;
    return found;
  }

  bool Parse() {
    if (syntax_ == GeoSyntax::kRadius && !(ParseCenter() && ParseRadius())) return false;
    if (syntax_ == GeoSyntax::kRadiusByMember) {
      if (!source_exists_) {  // Like Redis, skip the member, radius and unit of a missing key.
        query_ = {.member = "", .radius = 0};
        next_ += 3;
      } else if (!ParseMember() || !ParseRadius()) {
        return false;
      }
    }
    for (;;) {
      next_ = ParseFlags(call_, next_,
                         {{"withdist", &with_distance_},
                          {"withhash", &with_hash_},
                          {"withcoord", &with_coordinates_},
                          {"any", &query_.any}});
      if (next_ == call_.size()) return true;
      if (!ParseOption()) return false;
    }
  }

  bool ParseOption() {
    if (Take("count", 1)) return ParseCount();
    if (is_search()) {
      if (!query_.center && Take("frommember", 1)) return ParseMember();
      if (!query_.member && Take("fromlonlat", 2)) return ParseCenter();
      if (!query_.box && Take("byradius", 2)) return ParseRadius();
      if (!query_.radius && Take("bybox", 3)) return ParseBox();
    }
    const bool writes = call_.command.has(kWrite);
    if (Take("asc")) {
      query_.order = GeoOrder::kNearestFirst;
    } else if (Take("desc")) {
      query_.order = GeoOrder::kFarthestFirst;
    } else if (writes && is_search() && Take("storedist")) {
      store_.distances = true;
    } else if (writes && !is_search() && (Take("store", 1) || Take("storedist", 1))) {
      store_.distances = Is(call_[next_ - 1], "storedist");
      destination_ = call_[next_++];
    } else {
      return Reject(call_, kSyntaxError);
    }
    return true;
  }

  bool ParseCenter() {
    query_.center = GeoParsePoint(call_, next_);
    next_ += 2;
    return query_.center.has_value();
  }

  bool ParseMember() {
    query_.member = call_[next_++];
    if (!source_exists_) return true;
    const auto score = call_.data().SortedSet(source_).Score(*query_.member);
    return CheckUnlessMissing(call_, score) &&
           (score.ok() || Reject(call_, "ERR could not decode requested zset member"));
  }

  bool ParseRadius() {
    query_.radius = ParseDouble(call_, next_++, "ERR need numeric radius");
    if (!query_.radius) return false;
    if (*query_.radius < 0) return Reject(call_, "ERR radius cannot be negative");
    return ParseUnit();
  }

  bool ParseBox() {
    const auto width = ParseDouble(call_, next_++, "ERR need numeric width");
    if (!width) return false;
    const auto height = ParseDouble(call_, next_++, "ERR need numeric height");
    if (!height) return false;
    if (*width < 0 || *height < 0) return Reject(call_, "ERR height or width cannot be negative");
    query_.box = {*width, *height};
    return ParseUnit();
  }

  bool ParseUnit() {
    query_.unit_meters = GeoParseUnit(call_, next_++).value_or(0);
    return query_.unit_meters != 0;
  }

  bool ParseCount() {
    const std::optional<int64_t> count = call_.Integer(next_++);
    if (!count) return false;
    query_.count = static_cast<uint64_t>(*count);
    return *count > 0 || Reject(call_, "ERR COUNT must be > 0");
  }

  bool Validate() {
    if (destination_ && details() > 0)
      return Reject(call_,
                    Concat({"ERR ", is_search() ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS",
                            " is not compatible with WITHDIST, WITHHASH and WITHCOORD options"}));
    const auto lacks = [&](std::string_view options) {
      return Reject(call_,
                    Concat({"ERR exactly one of ", options, " can be specified for ", call_[0]}));
    };
    if (!query_.center && !query_.member) return lacks("FROMMEMBER or FROMLONLAT");
    if (!query_.radius && !query_.box) return lacks("BYRADIUS and BYBOX");
    if (query_.any && query_.count == UINT64_MAX)
      return Reject(call_, "ERR the ANY argument requires COUNT argument");
    return true;
  }

  void ReplyMatches() {
    const auto matches = call_.data().Geo(source_).Search(query_);
    if (!call_.Check(matches)) return;
    call_.reply.Array(matches->size());
    for (const GeoMatch& match : *matches) {
      if (details() > 0) call_.reply.Array(1 + details());
      call_.reply.Bulk(match.member);
      if (with_distance_) GeoReplyDistance(call_, match.distance);
      if (with_hash_) call_.reply.Integer(static_cast<int64_t>(match.score));
      if (with_coordinates_) GeoReplyPoint(call_, match.point);
    }
  }

  Call& call_;
  const GeoSyntax syntax_;
  size_t next_ = 1;  // The index of the next argument to parse.
  KeyName source_ = "";
  bool source_exists_ = false;
  GeoQuery query_{.order = GeoOrder::kUnsorted};
  std::optional<std::string_view> destination_;
  GeoStoreOptions store_;
  bool with_distance_ = false, with_hash_ = false, with_coordinates_ = false;
};

template <GeoSyntax syntax>
void GeoSearch(Call& call) {
  GeoSearchCommand(call, syntax).Run();
}

}  // namespace

void AddGeoCommands(CommandTable& table) {
  using enum GeoSyntax;
  table.Add("geo", {
                       {"geoadd", -5, kGrows, GeoAdd, kKey},
                       {"geodist", -4, kReadOnly, GeoDist, kKey},
                       {"geohash", -2, kReadOnly, GeoHash, kKey},
                       {"geopos", -2, kReadOnly, GeoPos, kKey},
                       {"georadius", -6, kGrows, GeoSearch<kRadius>, KeySpec::StoreOption(6)},
                       {"georadius_ro", -6, kReadOnly, GeoSearch<kRadius>, kKey},
                       {"georadiusbymember", -5, kGrows, GeoSearch<kRadiusByMember>,
                        KeySpec::StoreOption(5)},
                       {"georadiusbymember_ro", -5, kReadOnly, GeoSearch<kRadiusByMember>, kKey},
                       {"geosearch", -7, kReadOnly, GeoSearch<kSearch>, kKey},
                       {"geosearchstore", -8, kGrows, GeoSearch<kSearch>, kTwoKeys},
                   });
}

}  // namespace vigil::redis
