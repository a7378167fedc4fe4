// The expiry of a hash's fields: the commands of Redis 7.4, with the errors of Redis 8.8.
// A wrong type comes before any other error.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "vigil/redis/resp/text.h"
#include "vigil/redis/types/arguments.h"
#include "vigil/redis/types/groups.h"
#include "vigil/types/hash.h"

namespace vigil::redis {
namespace {

std::optional<absl::Time> ParseFieldExpiry(Call& call, TimeUnit unit) {
  constexpr int64_t kLatestMs =
      (int64_t{1} << 46) - 1;  // Redis has 46 bits for it
  if (ParseInteger(call[2]).value_or(0) < 0)
    return Refuse(call, "ERR invalid expire time, must be >= 0");
  const std::optional<absl::Time> at = ParseExpiry(call, 2, unit, 0);
  if (at > absl::FromUnixMillis(kLatestMs))
    return Refuse(
        call, "ERR invalid expire time in '" + call.command.name + "' command");
  return at;
}

struct FieldsToExpire {
  Arguments fields;
  ExpireIf when = ExpireIf::kAlways;
};

// "[NX | XX | GT | LT]" and "FIELDS count field ...", in either order.
std::optional<FieldsToExpire> ParseFieldsToExpire(Call& call) {
  FieldsToExpire parsed;
  bool conflict = false;
  for (size_t i = 3; i < call.size(); ++i) {
    if (Is(call[i], "fields")) {
      if (!parsed.fields.empty())
        return Refuse(call, "ERR FIELDS keyword specified multiple times");
      if (i + 2 >= call.size())
        return Refuse(
            call,
            "ERR FIELDS requires at least numfields and one field argument");
      const auto count =
          static_cast<size_t>(ParseInteger(call[++i]).value_or(0));
      if (count == 0 || count > INT32_MAX)
        return Refuse(call,
                      "ERR Parameter `numFields` should be greater than 0");
      if (i + count >= call.size())
        return Refuse(call, "ERR wrong number of arguments");
      parsed.fields = call.arguments.subspan(i + 1, count);
      i += count;
      continue;
    }
    const ExpireIf when = Is(call[i], "nx")   ? ExpireIf::kNever
                          : Is(call[i], "xx") ? ExpireIf::kAlready
                          : Is(call[i], "gt") ? ExpireIf::kGreater
                          : Is(call[i], "lt") ? ExpireIf::kLess
                                              : ExpireIf::kAlways;
    if (when == ExpireIf::kAlways)
      return Refuse(call, Concat({"ERR unknown argument: ", call[i]}));
    conflict |= parsed.when != ExpireIf::kAlways && parsed.when != when;
    parsed.when = when;
  }
  if (parsed.fields.empty()) return Refuse(call, "ERR missing FIELDS argument");
  if (conflict) return Refuse(call, "ERR Multiple condition flags specified");
  return parsed;
}

// "key FIELDS count field ..."
std::optional<Arguments> ParseFieldList(Call& call, const HashHandle<>& hash) {
  if (!call.Check(hash.Size())) return std::nullopt;
  if (!Is(call[2], "fields"))
    return Refuse(call,
                  "ERR Mandatory argument FIELDS is missing or not at the "
                  "right position");
  const int64_t count = ParseInteger(call[3]).value_or(0);
  if (count < 1)
    return Refuse(call, "ERR Number of fields must be a positive integer");
  if (static_cast<size_t>(count) != call.size() - 4)
    return Refuse(
        call,
        "ERR The `numfields` parameter must match the number of arguments");
  return call.arguments.subspan(4);
}

void ReplyFieldExpiries(Call& call, const std::vector<FieldExpiry>& results,
                        std::string_view event, int unchanged) {
  call.reply.Array(results.size());
  for (const FieldExpiry each : results)
    call.reply.Integer(
        each == FieldExpiry::kUnchanged ? unchanged : static_cast<int>(each));
  if (std::ranges::count(results, FieldExpiry::kSet) > 0)
    call.Notify(EventClass::kHash, event, call[1]);
  if (std::ranges::count(results, FieldExpiry::kDeleted) > 0)
    NotifyRemoval(call, EventClass::kHash, "hdel", call[1]);
}

template <TimeUnit unit>
void HExpire(Call& call) {
  const auto hash = call.data().Hash(call.Key(1));
  if (!call.Check(hash.Size())) return;
  const auto at = ParseFieldExpiry(call, unit);
  if (!at) return;
  const auto parsed = ParseFieldsToExpire(call);
  if (!parsed) return;
  const auto results =
      hash.ExpireAt(parsed->fields, *at, {.when = parsed->when});
  if (call.Check(results))
    ReplyFieldExpiries(call, results->value, "hexpire", 0);
}

void HPersist(Call& call) {
  const auto hash = call.data().Hash(call.Key(1));
  const auto fields = ParseFieldList(call, hash);
  if (!fields) return;
  const auto results = hash.Persist(*fields);
  if (call.Check(results))
    ReplyFieldExpiries(call, results->value, "hpersist", -1);
}

// Unlike TTL, it rounds up.
template <TimeUnit unit>
void HTtl(Call& call) {
  const auto hash = call.data().Hash(call.Key(1));
  const auto fields = ParseFieldList(call, hash);
  if (!fields) return;
  const auto times = hash.ExpiresAt(*fields);
  if (!call.Check(times)) return;
  const absl::Time base = unit.relative ? call.data().now() : absl::UnixEpoch();
  const absl::Duration step = absl::Milliseconds(unit.milliseconds);
  call.reply.Array(times->size());
  for (const std::optional<absl::Time>& at : *times) {
    call.reply.Integer(!at ? -2
                       : at == absl::InfiniteFuture()
                           ? -1
                           : absl::Ceil(*at - base, step) / step);
  }
}

}  // namespace

void AddHashExpiryCommands(CommandTable& table) {
  constexpr KeyRange kKey{1, 1, 1};
  table.Add(
      "hash",
      {
          {"hexpire", -6, kWrite | kFast, HExpire<kSeconds>, kKey},
          {"hexpireat", -6, kWrite | kFast, HExpire<kUnixSeconds>, kKey},
          {"hexpiretime", -5, kReadOnly | kFast, HTtl<kUnixSeconds>, kKey},
          {"hpersist", -5, kWrite | kFast, HPersist, kKey},
          {"hpexpire", -6, kWrite | kFast, HExpire<kMilliseconds>, kKey},
          {"hpexpireat", -6, kWrite | kFast, HExpire<kUnixMilliseconds>, kKey},
          {"hpexpiretime", -5, kReadOnly | kFast, HTtl<kUnixMilliseconds>,
           kKey},
          {"hpttl", -5, kReadOnly | kFast, HTtl<kMilliseconds>, kKey},
          {"httl", -5, kReadOnly | kFast, HTtl<kSeconds>, kKey},
      });
}

}  // namespace vigil::redis
