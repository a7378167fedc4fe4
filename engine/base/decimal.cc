#include "engine/base/decimal.h"

#include <locale.h>
#include <stdlib.h>

#include <cerrno>
#include <charconv>
#include <cmath>
#include <iterator>

#include "absl/strings/ascii.h"
#include "engine/base/sprintf.h"

namespace vigil {
namespace {

// The maximum length of a number's text, as in Redis. The largest long double has 4,933 digits.
constexpr size_t kDecimalBytesMax = 5 * 1024 - 1;

// Returns the "C" locale. The application's own locale may use a decimal comma.
locale_t CLocale() {
  static const locale_t kLocale = newlocale(LC_ALL_MASK, "C", nullptr);
  return kLocale;
}

}  // namespace

std::optional<long double> ParseDecimal(std::string_view text) {
  if (text.empty() || text.size() > kDecimalBytesMax ||
      absl::ascii_isspace(static_cast<unsigned char>(text.front()))) {
    return std::nullopt;
  }
  const std::string terminated(text);
  char* end = nullptr;
  errno = 0;
  const long double number = strtold_l(terminated.c_str(), &end, CLocale());
  // Reject a number that overflowed, or underflowed to zero. ERANGE alone is not an error, because
  // strtold also sets it for a subnormal number.
  const bool lost = errno == ERANGE && (number == 0 || std::isinf(number));
  if (end != terminated.c_str() + text.size() || lost || std::isnan(number)) return std::nullopt;
  return number;
}

std::string FormatDecimal(long double number) {
  std::string text = Sprintf("%.17f", number);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.back() == '.') text.pop_back();
  return text == "-0" ? "0" : text;
}

std::optional<long double> ToDecimal(double number) {
  char text[32];  // the shortest form of a double has up to 24 characters
  char* const end = std::to_chars(text, std::end(text), number).ptr;
  return ParseDecimal(std::string_view(text, end));
}

double ToDouble(const std::string& decimal) {
  return strtod_l(decimal.c_str(), nullptr, CLocale());
}

}  // namespace vigil
