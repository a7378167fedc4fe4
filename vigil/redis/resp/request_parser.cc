#include "vigil/redis/resp/request_parser.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

// These limits are the same as in Redis.
constexpr size_t kLineBytesMax = 64 << 10;
constexpr int64_t kUnauthenticatedArgumentsMax = 10;
constexpr int64_t kUnauthenticatedBulkBytesMax = 16 << 10;

// If `words_` has grown beyond this capacity, its memory is freed before the next command.
constexpr size_t kArgumentsKept = 1024;

// A line such as "*3" or "$100".
struct HeaderLine {
  size_t bytes = 0;  // The length including CR LF, or 0 if the line is incomplete.
  std::optional<int64_t> number = {};
};

HeaderLine ReadAnyHeaderLine(std::string_view rest) {
  const size_t end = rest.substr(0, kLineBytesMax).find('\r');
  if (end == std::string_view::npos || end + 1 == rest.size()) return {};
  return {end + 2, end == 0 ? std::nullopt : ParseInteger(rest.substr(1, end - 1))};
}

// Parses a header line, with a fast path for numbers of a few digits, which cannot overflow. The
// first byte, the type, is not checked. As in Redis, any byte may follow the CR.
inline HeaderLine ReadHeaderLine(std::string_view rest) {
  constexpr size_t kDigitsMax = 9;
  const size_t end = std::min(rest.size(), kDigitsMax + 3);
  int64_t number = 0;
  for (size_t i = 1; i + 1 < end; ++i) {
    if (rest[i] == '\r' && i > 1) return {i + 2, number};
    const auto digit = static_cast<uint8_t>(rest[i] - '0');
    const bool after_leading_zero = i > 1 && number == 0;
    if (digit > 9 || after_leading_zero) break;
    number = 10 * number + digit;
  }
  return ReadAnyHeaderLine(rest);
}

}  // namespace

RequestParser::Result RequestParser::Parse(std::string_view input, const RequestLimits& limits,
                                           size_t commands_max) {
  if (words_.capacity() > kArgumentsKept) words_ = decltype(words_)();
  words_.clear();
  run_.clear();
  present_ = 0;
  if (partial_.bytes != 0) {
    // The previous call ended in the middle of a command. Resume there, but only to find out
    // whether the command is complete now. If so, parse the command again from its start, because
    // the input may have moved in memory since the first words were parsed.
    const Result rest = ParseArray(input, limits, partial_);
    if (rest != Result::kComplete) return rest;
    partial_ = {};
    words_.clear();
  }
  if (input.empty()) return Result::kIncomplete;
  if (input[0] != '*') return ParseInline(input, limits);
  do {
    const size_t first_word = words_.size();
    Progress at;
    if (const Result result = ParseArray(input, limits, at); result != Result::kComplete) {
      if (!run_.empty()) break;
      partial_ = at;
      return result;
    }
    run_.push_back({first_word, at.words, at.bytes});
    input.remove_prefix(at.bytes);
  } while (run_.size() < commands_max && input.starts_with('*'));
  return Result::kComplete;
}

RequestParser::Result RequestParser::ParseInline(std::string_view input,
                                                 const RequestLimits& limits) {
  const size_t end = input.substr(0, kLineBytesMax + 1).find('\n');
  if (end == std::string_view::npos) {
    return input.size() > kLineBytesMax ? Fail("too big inline request") : Result::kIncomplete;
  }
  auto words = SplitWords(input.substr(0, end));
  if (!words) return Fail("unbalanced quotes in request");
  // Limit the number of words from an unauthenticated client. Even a one-letter word takes 48 bytes
  // once parsed, so a short line could otherwise occupy a lot of memory.
  if (!limits.authenticated && words->size() > kArgumentsKept)
    return Fail("too big inline request");
  inline_words_ = *std::move(words);
  words_.assign(inline_words_.begin(), inline_words_.end());
  run_.push_back({0, words_.size(), end + 1});
  return Result::kComplete;
}

RequestParser::Result RequestParser::ParseArray(std::string_view input, const RequestLimits& limits,
                                                Progress& at) {
  if (at.bytes == 0) {
    const auto [header, count] = ReadHeaderLine(input);
    if (header == 0) {
      return input.size() > kLineBytesMax ? Fail("too big mbulk count string")
                                          : Result::kIncomplete;
    }
    if (!count || *count > std::numeric_limits<int32_t>::max())
      return Fail("invalid multibulk length");
    if (!limits.authenticated && *count > kUnauthenticatedArgumentsMax)
      return Fail("unauthenticated multibulk length");
    at = {.bytes = header, .announced = *count > 0 ? static_cast<size_t>(*count) : 0};
  }
  for (; at.words < at.announced; ++at.words) {
    const std::string_view rest(input.data() + at.bytes, input.size() - at.bytes);
    const auto [header, announced] = ReadHeaderLine(rest);
    if (header == 0) {
      return rest.size() > kLineBytesMax ? Fail("too big bulk count string") : Result::kIncomplete;
    }
    if (rest[0] != '$') return Fail(std::string("expected '$', got '") + rest[0] + "'");
    if (!announced || *announced < 0 || static_cast<size_t>(*announced) > limits.max_bulk_bytes)
      return Fail("invalid bulk length");
    if (!limits.authenticated && *announced > kUnauthenticatedBulkBytesMax)
      return Fail("unauthenticated bulk length");
    const auto size = static_cast<size_t>(*announced);
    if (rest.size() - header < size + 2) return Result::kIncomplete;
    words_.emplace_back(rest.data() + header, size);
    at.bytes += header + size + 2;
  }
  return Result::kComplete;
}

RequestParser::Result RequestParser::Fail(std::string_view what) {
  error_ = std::string("ERR Protocol error: ").append(what);
  return Result::kError;
}

}  // namespace vigil::redis
