// Numbers, keywords and quoted words, as Redis reads and writes them.
#ifndef VIGIL_REDIS_RESP_TEXT_H_
#define VIGIL_REDIS_RESP_TEXT_H_

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace vigil::redis {

// absl::StrCat takes no std::string_view in every build of Abseil.
inline std::string Concat(std::initializer_list<std::string_view> parts) {
  std::string all;
  for (const std::string_view part : parts) all.append(part);
  return all;
}

// Only the one way to write each number: no space, plus sign or leading zero.
std::optional<int64_t> ParseInteger(std::string_view text);

// The fewest digits that read as `value`, laid out as Redis does since 7.2.
std::string FormatDouble(double value);

// Whether `word` is `keyword` in any case. REQUIRES: `keyword` is in lower case.
bool Is(std::string_view word, std::string_view keyword);

// The time that it takes tells nothing about `secret`. REQUIRES: that is not empty.
bool IsSecret(std::string_view guess, std::string_view secret);

// The words of an inline command, or of a line of redis.conf. A word may be in
// "double quotes", with \n, \xff and the like, or in 'single' ones. nullopt:
// a quote is not closed, or not followed by a space.
std::optional<std::vector<std::string>> SplitWords(std::string_view line);

// The words between spaces; quotes mean nothing. They refer to `text`.
std::vector<std::string_view> SplitAtSpaces(std::string_view text);

// In double quotes, such that SplitWords returns `bytes`.
std::string Quoted(std::string_view bytes);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_RESP_TEXT_H_
