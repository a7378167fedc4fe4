// What the data commands of several groups have in common. A function that takes a
// Call has replied with Redis' error if it returns nullopt or false.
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

// Replies with the number that a handle has returned, or its error. True: it is above 0.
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

// As Call::Check, but what is kNotFound is no error, and gets no reply.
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

// Runs `store`, which replaces `key` and returns its new size. Replies and notifies.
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
  bool relative;  // from now, not from 1970
};
inline constexpr TimeUnit kSeconds{1000, true};
inline constexpr TimeUnit kMilliseconds{1, true};
inline constexpr TimeUnit kUnixSeconds{1000, false};
inline constexpr TimeUnit kUnixMilliseconds{1, false};

// Of the option EX, PX, EXAT or PXAT; null for any other word.
const TimeUnit* UnitNamed(std::string_view word);

// Argument `i`, which must be at least `min`, as a time.
std::optional<absl::Time> ParseExpiry(Call& call, size_t i, TimeUnit unit, int64_t min);

// Argument `i`, an integer. REQUIRES: min >= 0.
std::optional<uint64_t> ParseAtLeast(Call& call, size_t i, int64_t min, std::string_view error);

// Argument `i`. It may be infinite.
std::optional<double> ParseDouble(Call& call, size_t i,
                                  std::string_view error = "ERR value is not a valid float");

// Sets the flags that are named from argument `i` on. Returns the index of the next argument.
size_t ParseFlags(const Call& call, size_t i,
                  std::initializer_list<std::pair<std::string_view, bool*>> flags);

// "key [count]"; without a count, 1.
std::optional<uint64_t> ParsePopCount(Call& call);

// Argument `i` of a blocking command, in seconds or in milliseconds. 0 becomes infinite.
std::optional<absl::Duration> ParseTimeout(Call& call, size_t i);
std::optional<absl::Duration> ParseTimeoutMs(Call& call, size_t i);

// LMPOP and ZMPOP: [timeout] numkeys key [key ...] `front`|`back` [COUNT count]
struct MultiPop {
  Arguments keys;
  bool from_back;
  uint64_t count = 1;
  std::optional<absl::Duration> timeout = {};  // if the command is kBlocking
};
std::optional<MultiPop> ParseMultiPop(Call& call, std::string_view front, std::string_view back);

// After a key was given this expiry: `expire`, `persist`, or `del` if it is past.
void NotifyExpiry(Call& call, std::string_view key, absl::Time at);

// After a removal from a collection: `event`, and `del` if that was the last element.
void NotifyRemoval(Call& call, EventClass type, std::string_view event, std::string_view key);

// As TYPE answers, in the order of ValueType.
inline constexpr std::string_view kTypeNames[] = {"string", "list", "set",
                                                  "zset",   "hash", "stream"};

// Whether what Call::Get or Call::Inspect has found, if anything, is a string.
template <typename Found>
bool CheckString(Call& call, const std::optional<Found>& found) {
  if (!found || found->type == ValueType::kString) return true;
  return Reject(call, kWrongTypeError);
}

// Whether a value may have `size` bytes from `offset` on.
bool CheckLength(Call& call, uint64_t offset, size_t size);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_TYPES_ARGUMENTS_H_
