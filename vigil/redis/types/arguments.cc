#include "vigil/redis/types/arguments.h"

#include <algorithm>
#include <cmath>

#include "engine/base/decimal.h"
#include "vigil/redis/dispatch/service.h"

namespace vigil::redis {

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

std::optional<absl::Duration> ParseTimeout(Call& call, size_t i) {
  const std::optional<long double> seconds = ParseDecimal(call[i]);
  if (!seconds) {
    call.reply.Error("ERR timeout is not a float or out of range");
    return std::nullopt;
  }
  const long double ms = std::ceil(*seconds * 1000);
  if (ms < 0 || ms >= 0x1p63L) {  // in Redis it overflows
    call.reply.Error("ERR timeout is negative");
    return std::nullopt;
  }
  return ms == 0 ? absl::InfiniteDuration()
                 : absl::Milliseconds(static_cast<int64_t>(ms));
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

}  // namespace vigil::redis
