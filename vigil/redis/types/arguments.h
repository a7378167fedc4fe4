// Argument parsing and replies that the commands of several data types share. A parsing or checking
// function has replied with Redis' error if it returns nullopt or false.
#ifndef VIGIL_REDIS_TYPES_ARGUMENTS_H_
#define VIGIL_REDIS_TYPES_ARGUMENTS_H_

#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/time/time.h"
#include "vigil/redis/dispatch/call.h"

namespace vigil::redis {

inline constexpr std::string_view kNotNegatableError =
    "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807";

// Replies with the number or the error in `result`. Returns true if the number is greater than 0.
template <typename T>
bool ReplyCount(Call& call, const absl::StatusOr<T>& result) {
  if (!call.Check(result)) return false;
  int64_t count = 0;
  if constexpr (requires { result->value; }) {
    count = static_cast<int64_t>(result->value);
  } else {
    count = static_cast<int64_t>(*result);
  }
  call.reply.Integer(count);
  return count > 0;
}

// Like Call::Check(), but returns true without replying if `result` is kNotFound.
template <typename T>
bool CheckUnlessMissing(Call& call, const absl::StatusOr<T>& result) {
  return result.ok() || absl::IsNotFound(result.status()) || call.Check(result);
}

void ReplyOptionalBulks(Reply& reply, const auto& values) {
  reply.Array(values.size());
  for (const auto& value : values) {
    if (value) {
      reply.Bulk(*value);
    } else {
      reply.Null();
    }
  }
}

// Runs `store`, which replaces `key` and returns the key's new size. Replies with the size, and
// sends the keyspace notification.
void StoreResult(Call& call, EventClass type, std::string_view event, std::string_view key,
                 auto store) {
  const bool existed = call.Inspect(key).has_value();
  const auto size = store();
  if (ReplyCount(call, size)) {
    call.Notify(type, event, key);
  } else if (size.ok() && existed) {
    call.Notify(EventClass::kGeneric, "del", key);
  }
}

struct TimeUnit {
  int64_t milliseconds;
  bool relative;  // True if the time counts from now, and false if it counts from 1970.
};
inline constexpr TimeUnit kSeconds{1000, true};
inline constexpr TimeUnit kMilliseconds{1, true};
inline constexpr TimeUnit kUnixSeconds{1000, false};
inline constexpr TimeUnit kUnixMilliseconds{1, false};

// Returns the unit of the option EX, PX, EXAT or PXAT, or null for any other word.
const TimeUnit* UnitNamed(std::string_view word);

// Parses argument `i` as an expiry time in `unit`. The number must be at least `min`.
std::optional<absl::Time> ParseExpiry(Call& call, size_t i, TimeUnit unit, int64_t min);

// Parses argument `i` as an integer of at least `min`.
// REQUIRES: min >= 0.
std::optional<uint64_t> ParseAtLeast(Call& call, size_t i, int64_t min, std::string_view error);

// Parses argument `i` as a floating-point number. Infinity is allowed.
std::optional<double> ParseDouble(Call& call, size_t i,
                                  std::string_view error = "ERR value is not a valid float");

// Reads keywords from argument `i` on, and sets the flag of each keyword. Returns the index of the
// first argument that is not in `flags`.
size_t ParseFlags(const Call& call, size_t i,
                  std::initializer_list<std::pair<std::string_view, bool*>> flags);

// Parses the count in the arguments "key [count]". The default is 1.
std::optional<uint64_t> ParsePopCount(Call& call);

// These two functions parse argument `i` as the timeout of a blocking command, in seconds and in
// milliseconds respectively. A timeout of 0 becomes an infinite duration.
std::optional<absl::Duration> ParseTimeout(Call& call, size_t i);
std::optional<absl::Duration> ParseTimeoutMs(Call& call, size_t i);

// The arguments of LMPOP, ZMPOP and their blocking variants:
//   [timeout] numkeys key [key ...] `front`|`back` [COUNT count]
struct MultiPop {
  Arguments keys;
  bool from_back;
  uint64_t count = 1;
  std::optional<absl::Duration> timeout = {};  // Set only for a blocking command.
};
std::optional<MultiPop> ParseMultiPop(Call& call, std::string_view front, std::string_view back);

// Sends the keyspace notification for a new expiry time `at`: `persist` if `at` is infinite, `del`
// if it is in the past, and otherwise `expire`.
void NotifyExpiry(Call& call, std::string_view key, absl::Time at);

// Sends the keyspace notification `event` for a removal from a collection. Also sends `del` if the
// last element was removed.
void NotifyRemoval(Call& call, EventClass type, std::string_view event, std::string_view key);

// The names that the TYPE command returns, indexed by ValueType.
inline constexpr std::string_view kTypeNames[] = {"string", "list", "set",
                                                  "zset",   "hash", "stream"};

// Checks that `found`, a result of Call::Get or Call::Inspect, is either a string or missing.
template <typename Found>
bool CheckString(Call& call, const std::optional<Found>& found) {
  if (!found || found->type == ValueType::kString) return true;
  return Reject(call, kWrongTypeError);
}

// Checks that writing `size` bytes at `offset` keeps a string within the maximum value size.
bool CheckLength(Call& call, uint64_t offset, size_t size);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_TYPES_ARGUMENTS_H_
