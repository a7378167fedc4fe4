#include "vigil/redis/commands/arguments.h"

#include <locale.h>
#include <stdlib.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <cmath>

#include "absl/strings/ascii.h"
#include "vigil/redis/session/service.h"

namespace vigil::redis {
namespace {

// Redis' limit. The largest long double has 4,933 digits.
constexpr size_t kLongDoubleBytesMax = 5 << 10;

}  // namespace

std::optional<absl::Time> ParseExpiry(Call& call, size_t i, TimeUnit unit,
                                      int64_t min) {
  const std::optional<int64_t> number = call.Integer(i);
  if (!number) return std::nullopt;
  const int64_t base =
      unit.relative ? absl::ToUnixMillis(call.data().now()) : 0;
  int64_t ms = 0;
  if (*number < min ||
      __builtin_mul_overflow(*number, unit.milliseconds, &ms) ||
      __builtin_add_overflow(ms, base, &ms)) {
    call.reply.Error("ERR invalid expire time in '" + call.command.name +
                     "' command");
    return std::nullopt;
  }
  return absl::FromUnixMillis(ms);
}

bool SetExpiry(Call& call, std::string_view key, absl::Time at) {
  if (at <= call.data().now()) return DeleteKey(call, key);
  const auto set = call.data().ExpireAt(key, at, {.database = call.database()});
  if (!call.Check(set)) return false;
  if (set->applied) {
    call.Notify(EventClass::kGeneric,
                at == absl::InfiniteFuture() ? "persist" : "expire", key);
  }
  return true;
}

bool DeleteKey(Call& call, std::string_view key) {
  if (!call.Check(call.data().Delete(key, {.database = call.database()})))
    return false;
  call.Notify(EventClass::kGeneric, "del", key);
  return true;
}

bool CheckLength(Call& call, uint64_t offset, size_t size) {
  if (offset + size <= call.service().limits().value_bytes_max) return true;
  call.reply.Error(
      "ERR string exceeds maximum allowed size (proto-max-bulk-len)");
  return false;
}

IndexRange ClampRange(int64_t start, int64_t end, int64_t size) {
  const auto from_front = [size](int64_t index) {
    return index < 0 ? std::max<int64_t>(index + size, 0) : index;
  };
  return {from_front(start), std::min(from_front(end), size - 1)};
}

std::optional<long double> ParseLongDouble(std::string_view text) {
  if (text.empty() || text.size() >= kLongDoubleBytesMax ||
      absl::ascii_isspace(static_cast<unsigned char>(text[0])))
    return std::nullopt;
  static const locale_t c_locale = newlocale(LC_ALL_MASK, "C", nullptr);
  const std::string terminated(text);
  char* end = nullptr;
  errno = 0;
  const long double value = strtold_l(terminated.c_str(), &end, c_locale);
  if (end != terminated.c_str() + terminated.size() || std::isnan(value) ||
      (errno == ERANGE && (std::isinf(value) || value == 0)))
    return std::nullopt;
  return value;
}

std::string FormatLongDouble(long double value) {
  char digits[kLongDoubleBytesMax];
  std::string text(digits, std::to_chars(digits, digits + sizeof digits, value,
                                         std::chars_format::fixed, 17)
                               .ptr);
  text.erase(text.find_last_not_of('0') + 1);
  if (text.back() == '.') text.pop_back();
  return text == "-0" ? "0" : text;
}

}  // namespace vigil::redis
