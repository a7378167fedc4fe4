#include "vigil/redis/types/arguments.h"

#include <algorithm>
#include <cmath>

#include "absl/strings/str_cat.h"
#include "engine/base/decimal.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {

const TimeUnit* UnitNamed(std::string_view word) {
  if (Is(word, "ex")) return &kSeconds;
  if (Is(word, "px")) return &kMilliseconds;
  if (Is(word, "exat")) return &kUnixSeconds;
  if (Is(word, "pxat")) return &kUnixMilliseconds;
  return nullptr;
}

std::optional<absl::Time> ParseExpiry(Call& call, size_t i, TimeUnit unit, int64_t min) {
  const std::optional<int64_t> number = call.Integer(i);
  if (!number) return std::nullopt;
  const int64_t base = unit.relative ? absl::ToUnixMillis(call.data().now()) : 0;
  int64_t ms = 0;
  if (*number < min || __builtin_mul_overflow(*number, unit.milliseconds, &ms) ||
      __builtin_add_overflow(ms, base, &ms))
    return Refuse(call, "ERR invalid expire time in '" + call.command.name + "' command");
  return absl::FromUnixMillis(ms);
}

std::optional<uint64_t> ParseAtLeast(Call& call, size_t i, int64_t min, std::string_view error) {
  const std::optional<int64_t> number = ParseInteger(call[i]);
  if (number >= min) return static_cast<uint64_t>(*number);
  return Refuse(call, error);
}

std::optional<double> ParseDouble(Call& call, size_t i, std::string_view error) {
  if (const auto integer = ParseInteger(call[i])) return static_cast<double>(*integer);
  const std::optional<long double> exact = ParseDecimal(call[i]);
  if (!exact) return Refuse(call, error);
  // Parse the text again, because casting `exact` to double would round twice.
  const double number = ToDouble(std::string(call[i]));
  if ((number == 0 || std::isinf(number)) && number != *exact) return Refuse(call, error);
  return number;
}

size_t ParseFlags(const Call& call, size_t i,
                  std::initializer_list<std::pair<std::string_view, bool*>> flags) {
  for (; i < call.size(); ++i) {
    const auto named =
        std::ranges::find_if(flags, [&](const auto& flag) { return Is(call[i], flag.first); });
    if (named == flags.end()) break;
    *named->second = true;
  }
  return i;
}

std::optional<uint64_t> ParsePopCount(Call& call) {
  if (call.size() < 3) return 1;
  return ParseAtLeast(call, 2, 0, "ERR value is out of range, must be positive");
}

std::optional<absl::Duration> ParseTimeoutMs(Call& call, size_t i) {
  const auto ms = call.Integer(i, "ERR timeout is not an integer or out of range");
  if (!ms) return std::nullopt;
  if (*ms < 0) return Refuse(call, "ERR timeout is negative");
  return *ms == 0 ? absl::InfiniteDuration() : absl::Milliseconds(*ms);
}

std::optional<absl::Duration> ParseTimeout(Call& call, size_t i) {
  const std::optional<long double> seconds = ParseDecimal(call[i]);
  if (!seconds) return Refuse(call, "ERR timeout is not a float or out of range");
  const long double ms = std::ceil(*seconds * 1000);
  if (ms < 0 || ms >= 0x1p63L) {  // Like Redis, report a timeout that overflows as negative.
    return Refuse(call, "ERR timeout is negative");
  }
  return ms == 0 ? absl::InfiniteDuration() : absl::Milliseconds(static_cast<int64_t>(ms));
}

std::optional<MultiPop> ParseMultiPop(Call& call, std::string_view front, std::string_view back) {
  const size_t first = call.command.has(kBlocking) ? 3 : 2;
  const auto keys = ParseAtLeast(call, first - 1, 1, "ERR numkeys should be greater than 0");
  if (!keys) return std::nullopt;
  size_t i = first + *keys;
  if (i >= call.size() || !(Is(call[i], front) || Is(call[i], back)))
    return Refuse(call, kSyntaxError);
  MultiPop pop{call.arguments.subspan(first, *keys), Is(call[i], back)};
  if (i + 2 < call.size() && Is(call[i + 1], "count")) {
    i += 2;
    const auto count = ParseAtLeast(call, i, 1, "ERR count should be greater than 0");
    if (!count) return std::nullopt;
    pop.count = *count;
  }
  if (i + 1 < call.size()) return Refuse(call, kSyntaxError);
  if (!call.command.has(kBlocking)) return pop;
  pop.timeout = ParseTimeout(call, 1);
  return pop.timeout ? std::optional(pop) : std::nullopt;
}

void NotifyExpiry(Call& call, std::string_view key, absl::Time at) {
  call.Notify(EventClass::kGeneric,
              at == absl::InfiniteFuture() ? "persist"
              : at > call.data().now()     ? "expire"
                                           : "del",
              key);
}

void NotifyRemoval(Call& call, EventClass type, std::string_view event, std::string_view key) {
  call.Notify(type, event, key);
  if (call.service().wants_events() && !call.data().Exists(key, {call.database()}))
    call.Notify(EventClass::kGeneric, "del", key);
}

bool CheckLength(Call& call, uint64_t offset, size_t size) {
  constexpr uint64_t kRedisBytesMax = 512 << 20;
  const uint64_t most = call.service().limits().max_value_bytes;
  if (offset + size <= most) return true;
  return Reject(call, absl::StrCat("ERR string exceeds maximum allowed size (",
                                   offset + size > kRedisBytesMax
                                       ? "proto-max-bulk-len"
                                       : absl::StrCat("max-value-size is ", most,
                                                      " bytes; it can be up to 64mb"),
                                   ")"));
}

}  // namespace vigil::redis
