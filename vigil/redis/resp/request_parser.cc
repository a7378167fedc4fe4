#include "vigil/redis/resp/request_parser.h"

#include <limits>
#include <optional>

#include "vigil/redis/resp/short_header.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

// Redis' limits.
constexpr size_t kLineBytesMax = 64 << 10;
constexpr int64_t kUnauthenticatedArgumentsMax = 10;
constexpr int64_t kUnauthenticatedBulkBytesMax = 16 << 10;

// Room for more arguments than this is not kept for the next command.
constexpr size_t kArgumentsKept = 1024;

// A line such as "*3" or "$100".
struct HeaderLine {
  size_t bytes = 0;  // with its end; 0: that is not there yet
  std::optional<int64_t> number = {};
};

HeaderLine ReadAnyHeaderLine(std::string_view rest) {
  const size_t end = rest.substr(0, kLineBytesMax).find('\r');
  if (end == std::string_view::npos || end + 1 == rest.size()) return {};
  return {end + 2,
          end == 0 ? std::nullopt : ParseInteger(rest.substr(1, end - 1))};
}

inline HeaderLine ReadHeaderLine(std::string_view rest) {
  const ShortHeader line = ReadShortHeader(rest);
  if (line.bytes == 0) [[unlikely]]
    return ReadAnyHeaderLine(rest);
  return {line.bytes, static_cast<int64_t>(line.number)};
}

}  // namespace

RequestParser::Result RequestParser::Parse(std::string_view input,
                                           const RequestLimits& limits) {
  if (position_ == 0) {
    if (arguments_.capacity() > kArgumentsKept) *this = {};
    if (input.empty()) return Result::kIncomplete;
    if (input[0] != '*') return ParseInline(input);
    if (const Result count = ParseCount(input, limits);
        count != Result::kComplete)
      return count;
  }
  for (; missing_ > 0; --missing_) {
    if (const Result bulk = ParseBulk(input, limits); bulk != Result::kComplete)
      return bulk;
  }
  arguments_.clear();
  for (const auto& [offset, size] : extents_)
    arguments_.emplace_back(input.data() + offset, size);
  extents_.clear();
  consumed_ = std::exchange(position_, 0);
  return Result::kComplete;
}

RequestParser::Result RequestParser::ParseInline(std::string_view input) {
  const size_t end = input.substr(0, kLineBytesMax + 1).find('\n');
  if (end == std::string_view::npos) {
    return input.size() > kLineBytesMax ? Fail("too big inline request")
                                        : Result::kIncomplete;
  }
  auto words = SplitWords(input.substr(0, end));
  if (!words) return Fail("unbalanced quotes in request");
  words_ = *std::move(words);
  arguments_.assign(words_.begin(), words_.end());
  consumed_ = end + 1;
  return Result::kComplete;
}

RequestParser::Result RequestParser::ParseCount(std::string_view input,
                                                const RequestLimits& limits) {
  const auto [header, count] = ReadHeaderLine(input);
  if (header == 0) {
    return input.size() > kLineBytesMax ? Fail("too big mbulk count string")
                                        : Result::kIncomplete;
  }
  if (!count || *count > std::numeric_limits<int32_t>::max())
    return Fail("invalid multibulk length");
  if (!limits.authenticated && *count > kUnauthenticatedArgumentsMax)
    return Fail("unauthenticated multibulk length");
  position_ = header;
  missing_ = *count > 0 ? static_cast<size_t>(*count) : 0;
  return Result::kComplete;
}

RequestParser::Result RequestParser::ParseBulk(std::string_view input,
                                               const RequestLimits& limits) {
  const std::string_view rest = input.substr(position_);
  const auto [header, announced] = ReadHeaderLine(rest);
  if (header == 0) {
    return rest.size() > kLineBytesMax ? Fail("too big bulk count string")
                                       : Result::kIncomplete;
  }
  if (rest[0] != '$')
    return Fail(std::string("expected '$', got '") + rest[0] + "'");
  if (!announced || *announced < 0 ||
      static_cast<size_t>(*announced) > limits.bulk_bytes_max)
    return Fail("invalid bulk length");
  if (!limits.authenticated && *announced > kUnauthenticatedBulkBytesMax)
    return Fail("unauthenticated bulk length");
  const auto size = static_cast<size_t>(*announced);
  if (rest.size() - header < size + 2) return Result::kIncomplete;
  extents_.emplace_back(position_ + header, size);
  position_ += header + size + 2;
  return Result::kComplete;
}

RequestParser::Result RequestParser::Fail(std::string_view what) {
  error_ = std::string("ERR Protocol error: ").append(what);
  return Result::kError;
}

}  // namespace vigil::redis
