#include "vigil/redis/types/scores.h"

#include <algorithm>
#include <cmath>
#include <string>

#include "engine/base/decimal.h"
#include "vigil/redis/resp/text.h"
#include "vigil/redis/types/arguments.h"

namespace vigil::redis {
namespace {

// Unlike a score, a bound may be empty, begin with spaces, or overflow.
std::optional<double> ParseScoreBound(std::string_view text) {
  text.remove_prefix(text.starts_with('('));
  if (text.empty()) return 0;
  text.remove_prefix(
      std::min(text.find_first_not_of(" \t\n\v\f\r"), text.size()));
  if (!ParseDecimal(text)) return std::nullopt;
  return ToDouble(std::string(text));
}

bool ParseMemberBound(std::string_view text,
                      std::optional<std::string_view>& bound) {
  if (text.starts_with('(') || text.starts_with('[')) bound = text.substr(1);
  return bound || text == "-" || text == "+";
}

}  // namespace

std::optional<double> ParseDouble(Call& call, size_t i,
                                  std::string_view error) {
  if (const auto integer = ParseInteger(call[i]))
    return static_cast<double>(*integer);
  const std::optional<long double> exact = ParseDecimal(call[i]);
  if (!exact) return Refuse(call, error);
  const double number =
      ToDouble(std::string(call[i]));  // a cast would round twice
  if ((number == 0 || std::isinf(number)) && number != *exact)
    return Refuse(call, error);
  return number;
}

std::optional<SortedRange> ParseSortedRange(Call& call, size_t i, RangeBy by,
                                            bool reverse) {
  if (by == RangeBy::kRank) {
    const auto first = call.Integer(i);
    const auto last = first ? call.Integer(i + 1) : std::nullopt;
    if (!last) return std::nullopt;
    return SortedRange{.first = *first, .last = *last, .reverse = reverse};
  }
  const std::string_view min = call[i + reverse], max = call[i + !reverse];
  SortedRange range{.reverse = reverse};
  if (by == RangeBy::kScore) {
    range.scores = {ParseScoreBound(min), ParseScoreBound(max),
                    min.starts_with('('), max.starts_with('(')};
    if (range.scores.min && range.scores.max) return range;
    return Refuse(call, "ERR min or max is not a float");
  }
  range.members = {{}, {}, min.starts_with('('), max.starts_with('(')};
  if (!ParseMemberBound(min, range.members.min) ||
      !ParseMemberBound(max, range.members.max))
    return Refuse(call, "ERR min or max not valid string range item");
  if (min == "+" || max == "-") range.count = 0;
  return range;
}

}  // namespace vigil::redis
