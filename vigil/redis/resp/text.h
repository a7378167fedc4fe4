// Parses and formats numbers, keywords and quoted words in the same way as Redis.
#ifndef VIGIL_REDIS_RESP_TEXT_H_
#define VIGIL_REDIS_RESP_TEXT_H_

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace vigil::redis {

// Concatenates `parts`. In some builds of Abseil, absl::StrCat does not accept std::string_view.
inline std::string Concat(std::initializer_list<std::string_view> parts) {
  std::string all;
  for (const std::string_view part : parts) all.append(part);
  return all;
}

// Parses an integer in canonical form, without spaces, a plus sign or leading zeros. Returns
// nullopt for any other text.
std::optional<int64_t> ParseInteger(std::string_view text);

// Formats `value` with the fewest digits that parse back to the same value, as Redis does since
// 7.2.
std::string FormatDouble(double value);

// Returns true if `word` equals `keyword`, ignoring case.
// REQUIRES: `keyword` is in lower case.
bool Is(std::string_view word, std::string_view keyword);

// Returns true if `guess` equals `secret`. The running time reveals nothing about `secret`.
// REQUIRES: `secret` is not empty.
bool ConstantTimeEquals(std::string_view guess, std::string_view secret);

// Splits an inline command or a line of redis.conf into words. A word may be in 'single quotes', or
// in "double quotes" with escapes such as \n and \xff. Returns nullopt if a quote is not closed, or
// if a closing quote is followed by anything but a space.
std::optional<std::vector<std::string>> SplitWords(std::string_view line);

// Splits `text` at spaces. Quotes have no special meaning. The words point into `text`.
std::vector<std::string_view> SplitAtSpaces(std::string_view text);

// Returns `bytes` escaped and in double quotes, so that SplitWords() restores the original bytes.
std::string Quoted(std::string_view bytes);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_RESP_TEXT_H_
