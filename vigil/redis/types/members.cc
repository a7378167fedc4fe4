#include "vigil/redis/types/members.h"

#include <algorithm>
#include <charconv>
#include <cstdlib>
#include <string>

#include "engine/base/decimal.h"
#include "vigil/redis/resp/text.h"
#include "vigil/redis/types/arguments.h"

namespace vigil::redis {
namespace {

std::optional<uint64_t> ParseScanCursor(std::string_view text) {
  const bool has_sign = text.starts_with('+');
  const char* const end = text.data() + text.size();
  uint64_t cursor = 0;
  const auto read = std::from_chars(text.data() + has_sign, end, cursor);
  if (read.ec != std::errc() || read.ptr != end) return std::nullopt;
  return cursor;
}

// Parses one end of a score range. Unlike a score, a bound may be empty, begin with spaces, or
// overflow.
std::optional<double> ParseScoreBound(std::string_view text) {
  text.remove_prefix(text.starts_with('('));
  if (text.empty()) return 0;
  text.remove_prefix(std::min(text.find_first_not_of(" \t\n\v\f\r"), text.size()));
  if (!ParseDecimal(text)) return std::nullopt;
  return ToDouble(std::string(text));
}

bool ParseMemberBound(std::string_view text, std::optional<std::string>& bound) {
  if (text.starts_with('(') || text.starts_with('[')) bound = text.substr(1);
  return bound || text == "-" || text == "+";
}

}  // namespace

std::optional<ScanArguments> ParseScan(Call& call, std::optional<ValueType> collection) {
  size_t i = collection ? 2 : 1;
  const std::optional<uint64_t> cursor = ParseScanCursor(call[i]);
  if (!cursor) return Refuse(call, "ERR invalid cursor");
  ScanArguments scan;
  scan.cursor = *cursor;
  if (collection) {
    // As in Redis, skip parsing the options if the key is missing or has the wrong type.
    const auto key = call.data().Inspect(call[1], {call.database()});
    if (!key || key->type != collection) return scan;
  }
  while (++i < call.size()) {
    const bool has_value = i + 1 < call.size();
    if (Is(call[i], "novalues")) {
      if (collection != ValueType::kHash)
        return Refuse(call, "ERR NOVALUES option can only be used in HSCAN");
      scan.no_values = true;
    } else if (has_value && Is(call[i], "match")) {
      scan.pattern = call[++i];
    } else if (has_value && Is(call[i], "type") && !collection) {
      scan.type = call[++i];
    } else if (has_value && Is(call[i], "count")) {
      const std::optional<int64_t> count = call.Integer(++i);
      if (!count) return std::nullopt;
      if (*count < 1) return Refuse(call, kSyntaxError);
      scan.count = static_cast<uint64_t>(*count);
    } else {
      return Refuse(call, kSyntaxError);
    }
  }
  return scan;
}

void BeginScanReply(Call& call, uint64_t cursor) {
  call.reply.Array(2);
  call.reply.Bulk(std::to_string(cursor));
}

void ReplyScanOfNames(Call& call, const absl::StatusOr<MemberPage<std::string>>& page) {
  if (!call.Check(page)) return;
  BeginScanReply(call, page->cursor);
  call.reply.Bulks(page->items);
}

std::optional<uint64_t> ParseIntersectionLimit(Call& call, size_t i) {
  std::optional<uint64_t> limit = 0;
  for (; limit && i < call.size(); i += 2) {
    if (!Is(call[i], "limit") || i + 1 == call.size()) return Refuse(call, kSyntaxError);
    limit = ParseAtLeast(call, i + 1, 0, "ERR LIMIT can't be negative");
  }
  return limit;
}

std::optional<SampleOptions> ParseSample(Call& call, std::string_view with) {
  if (call.size() == 2) return SampleOptions{};
  const std::optional<int64_t> count = call.Integer(2);
  if (!count) return std::nullopt;
  if (*count == INT64_MIN) return Refuse(call, kNotNegatableError);
  if (call.size() > 4 || (call.size() == 4 && !Is(call[3], with)))
    return Refuse(call, kSyntaxError);
  if (call.size() == 4 && std::abs(*count) > INT64_MAX / 2)
    return Refuse(call, "ERR value is out of range");
  return SampleOptions{static_cast<uint64_t>(std::abs(*count)), *count < 0};
}

void ReplySampleOfNames(Call& call, const absl::StatusOr<std::vector<std::string>>& names) {
  if (!call.Check(names)) return;
  if (call.size() > 2) return call.reply.Bulks(*names);
  if (names->empty()) {
    call.reply.Null();
  } else {
    call.reply.Bulk(names->front());
  }
}

std::optional<SortedRange> ParseSortedRange(Call& call, size_t i, RangeBy by, bool reverse) {
  if (by == RangeBy::kRank) {
    const auto first = call.Integer(i);
    const auto last = first ? call.Integer(i + 1) : std::nullopt;
    if (!last) return std::nullopt;
    return SortedRange{.first = *first, .last = *last, .reverse = reverse};
  }
  const std::string_view min = call[i + reverse], max = call[i + !reverse];
  SortedRange range{.reverse = reverse};
  if (by == RangeBy::kScore) {
    range.scores = {ParseScoreBound(min), ParseScoreBound(max), min.starts_with('('),
                    max.starts_with('(')};
    if (range.scores.min && range.scores.max) return range;
    return Refuse(call, "ERR min or max is not a float");
  }
  range.members = {{}, {}, min.starts_with('('), max.starts_with('(')};
  if (!ParseMemberBound(min, range.members.min) || !ParseMemberBound(max, range.members.max))
    return Refuse(call, "ERR min or max not valid string range item");
  if (min == "+" || max == "-") range.count = 0;
  return range;
}

}  // namespace vigil::redis
