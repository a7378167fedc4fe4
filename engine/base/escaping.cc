#include "engine/base/escaping.h"

#include <cstddef>
#include <optional>
#include <utility>

#include "absl/strings/escaping.h"

namespace vigil {
namespace {

// Removes the first character from `text`, and returns its code point. If that character is not
// well-formed by Table 3-7 of the Unicode standard, removes one byte and returns nullopt.
// REQUIRES: `text` is not empty.
std::optional<char32_t> TakeCodePoint(std::string_view& text) {
  const auto first = static_cast<unsigned char>(text.front());
  text.remove_prefix(1);
  if (first < 0x80) return first;
  const size_t more = first < 0xE0 ? 1 : first < 0xF0 ? 2 : 3;
  if (first < 0xC2 || first > 0xF4 || text.size() < more) return std::nullopt;
  char32_t code = first & (0x3FU >> more);
  for (const char each : text.substr(0, more)) {
    const auto next = static_cast<unsigned char>(each);
    if ((next & 0xC0U) != 0x80) return std::nullopt;
    code = (code << 6U) | (next & 0x3FU);
  }
  const bool is_overlong = code < (more == 1 ? 0x80U : more == 2 ? 0x800U : 0x10000U);
  const bool is_surrogate = code >= 0xD800 && code <= 0xDFFF;
  if (is_overlong || is_surrogate || code > 0x10FFFF) return std::nullopt;
  text.remove_prefix(more);
  return code;
}

// The ranges are Unicode's categories Cc, Zl and Zp, and its property Bidi_Control.
bool IsControlCharacter(char32_t code) {
  return code < 0x20 || (code >= 0x7F && code <= 0x9F) || code == 0x61C || code == 0x200E ||
         code == 0x200F || (code >= 0x2028 && code <= 0x202E) || (code >= 0x2066 && code <= 0x2069);
}

// Passes ASCII through Abseil only if `escapes_ascii` is true. Abseil then also escapes a digit that
// follows a hexadecimal escape, because C would read that digit as a part of the escape.
std::string EscapeAllButText(std::string_view bytes, bool escapes_ascii) {
  std::string shown;
  std::string unescaped;
  while (!bytes.empty()) {
    const std::string_view before = bytes;
    const std::optional<char32_t> code = TakeCodePoint(bytes);
    const std::string_view character = before.substr(0, before.size() - bytes.size());
    if (!code || IsControlCharacter(*code) || (escapes_ascii && *code < 0x80)) {
      unescaped += character;
      continue;
    }
    if (!unescaped.empty()) shown += absl::CHexEscape(std::exchange(unescaped, {}));
    shown += character;
  }
  return shown + absl::CHexEscape(unescaped);
}

}  // namespace

std::string Printable(std::string_view bytes) {
  return EscapeAllButText(bytes, /*escapes_ascii=*/true);
}

std::string EscapeControls(std::string_view text) {
  return EscapeAllButText(text, /*escapes_ascii=*/false);
}

std::string AsUtf8(std::string_view bytes) {
  for (std::string_view rest = bytes; !rest.empty();) {
    if (!TakeCodePoint(rest)) return Printable(bytes);
  }
  return std::string(bytes);
}

}  // namespace vigil
