#include "vigil/redis/resp/text.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdlib>

#include "absl/strings/ascii.h"
#include "engine/base/sprintf.h"

namespace vigil::redis {
namespace {

// A backslash followed by kEscapeLetters[i] stands for the byte kEscapedBytes[i].
constexpr std::string_view kEscapeLetters = "nrtba";
constexpr std::string_view kEscapedBytes = "\n\r\t\b\a";

bool IsSpace(char c) { return absl::ascii_isspace(static_cast<unsigned char>(c)); }

// Removes an escape sequence from the front of `rest`, and returns the byte that it stands for. The
// caller has already removed the backslash.
char TakeEscape(std::string_view& rest) {
  if (unsigned char byte = 0;
      rest.size() >= 3 && rest[0] == 'x' &&
      std::from_chars(rest.data() + 1, rest.data() + 3, byte, 16).ptr == rest.data() + 3) {
    rest.remove_prefix(3);
    return static_cast<char>(byte);
  }
  const char letter = rest[0];
  rest.remove_prefix(1);
  const size_t known = kEscapeLetters.find(letter);
  return known == std::string_view::npos ? letter : kEscapedBytes[known];
}

std::optional<std::string> TakeWord(std::string_view& rest) {
  std::string word;
  char quote = 0;
  while (!rest.empty()) {
    const char c = rest[0];
    rest.remove_prefix(1);
    if (quote == 0) {
      if (c == ' ' || c == '\n' || c == '\r' || c == '\t') break;
      if (c == '"' || c == '\'') {
        quote = c;
      } else {
        word.push_back(c);
      }
    } else if (c == quote) {
      if (!rest.empty() && !IsSpace(rest[0])) return std::nullopt;
      return word;
    } else if (c == '\\' && !rest.empty() && (quote == '"' || rest[0] == '\'')) {
      word.push_back(TakeEscape(rest));
    } else {
      word.push_back(c);
    }
  }
  if (quote != 0) return std::nullopt;
  return word;
}

}  // namespace

std::optional<int64_t> ParseInteger(std::string_view text) {
  if (text.empty()) return std::nullopt;
  if (text.size() > 1 && text[text[0] == '-'] == '0') return std::nullopt;
  int64_t value = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, value);
  if (error != std::errc() || stop != end) return std::nullopt;
  return value;
}

std::string FormatDouble(double value) {
  if (std::isnan(value)) return "nan";
  if (std::signbit(value)) return Concat({"-", FormatDouble(-value)});
  if (std::isinf(value)) return "inf";
  if (value <= 0x1p62 && value == std::floor(value))
    return std::to_string(static_cast<int64_t>(value));
  char text[32] = {};  // Receives text such as "1.2345e+02".
  std::to_chars(text, text + 31, value, std::chars_format::scientific);
  std::string digits(text, std::string_view(text).find('e'));
  const int exponent = static_cast<int>(std::strtol(text + digits.size() + 1, nullptr, 10));
  std::erase(digits, '.');
  const int decimals = static_cast<int>(digits.size()) - 1 - exponent;
  if (decimals <= 0 && decimals > -8) return digits.append(-decimals, '0');
  if (decimals > 0 && (decimals < 7 || std::abs(exponent) < 4)) {
    if (exponent < 0) digits.insert(0, -exponent, '0');
    return digits.insert(digits.size() - decimals, 1, '.');
  }
  if (digits.size() > 1) digits.insert(1, 1, '.');
  return Concat({digits, exponent < 0 ? "e" : "e+", std::to_string(exponent)});
}

bool Is(std::string_view word, std::string_view keyword) {
  return std::equal(word.begin(), word.end(), keyword.begin(), keyword.end(), [](char a, char b) {
    return absl::ascii_tolower(static_cast<unsigned char>(a)) == b;
  });
}

bool ConstantTimeEquals(std::string_view guess, std::string_view secret) {
  size_t difference = guess.size() ^ secret.size();
  for (size_t i = 0; i < guess.size(); ++i)
    difference |= static_cast<unsigned char>(guess[i] ^ secret[i % secret.size()]);
  return difference == 0;
}

std::optional<std::vector<std::string>> SplitWords(std::string_view line) {
  std::vector<std::string> words;
  while (true) {
    while (!line.empty() && IsSpace(line[0])) line.remove_prefix(1);
    if (line.empty()) return words;
    std::optional<std::string> word = TakeWord(line);
    if (!word) return std::nullopt;
    words.push_back(*std::move(word));
  }
}

std::vector<std::string_view> SplitAtSpaces(std::string_view text) {
  std::vector<std::string_view> words;
  while (!text.empty()) {
    const std::string_view word = text.substr(0, text.find(' '));
    if (!word.empty()) words.push_back(word);
    text.remove_prefix(std::min(text.size(), word.size() + 1));
  }
  return words;
}

std::string Quoted(std::string_view bytes) {
  std::string text = "\"";
  for (const char c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    if (c == '"' || c == '\\') {
      text += {'\\', c};
    } else if (const size_t known = kEscapedBytes.find(c); known != std::string_view::npos) {
      text += {'\\', kEscapeLetters[known]};
    } else if (absl::ascii_isprint(byte)) {
      text += c;
    } else {
      text += Sprintf("\\x%02x", byte);
    }
  }
  return text + '"';
}

}  // namespace vigil::redis
