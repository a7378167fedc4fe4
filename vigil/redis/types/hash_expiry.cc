// The hash commands that take the keyword FIELDS: Redis 7.4's commands for the expiry of fields,
// and HSETEX, HGETEX and HGETDEL. The error texts match Redis 8.8. The key's type is checked before
// the arguments, except in HSETEX.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "vigil/redis/resp/text.h"
#include "vigil/redis/types/arguments.h"
#include "vigil/redis/types/groups.h"
#include "vigil/types/hash.h"

namespace vigil::redis {
namespace {

std::optional<absl::Time> ParseFieldExpiry(Call& call, size_t i, TimeUnit unit) {
  // Reject times that Redis rejects: it stores the expiry time of a field in 46 bits.
  constexpr int64_t kLatestMs = (int64_t{1} << 46) - 1;
  if (ParseInteger(call[i]).value_or(0) < 0)
    return Refuse(call, "ERR invalid expire time, must be >= 0");
  const std::optional<absl::Time> at = ParseExpiry(call, i, unit, 0);
  if (at > absl::FromUnixMillis(kLatestMs))
    return Refuse(call, "ERR invalid expire time in '" + call.command.name + "' command");
  return at;
}

struct FieldsToExpire {
  Arguments fields;
  ExpireIf when = ExpireIf::kAlways;
};

// Parses "[NX | XX | GT | LT]" and "FIELDS count field ...", which may come in either order.
std::optional<FieldsToExpire> ParseFieldsToExpire(Call& call) {
  FieldsToExpire parsed;
  bool conflict = false;
  for (size_t i = 3; i < call.size(); ++i) {
    if (Is(call[i], "fields")) {
      if (!parsed.fields.empty())
        return Refuse(call, "ERR FIELDS keyword specified multiple times");
      if (i + 2 >= call.size())
        return Refuse(call, "ERR FIELDS requires at least numfields and one field argument");
      const auto count = static_cast<size_t>(ParseInteger(call[++i]).value_or(0));
      if (count == 0 || count > INT32_MAX)
        return Refuse(call, "ERR Parameter `numFields` should be greater than 0");
      if (i + count >= call.size()) return Refuse(call, "ERR wrong number of arguments");
      parsed.fields = call.arguments.subspan(i + 1, count);
      i += count;
      continue;
    }
    const ExpireIf when = Is(call[i], "nx")   ? ExpireIf::kNoExpiry
                          : Is(call[i], "xx") ? ExpireIf::kHasExpiry
                          : Is(call[i], "gt") ? ExpireIf::kGreater
                          : Is(call[i], "lt") ? ExpireIf::kLess
                                              : ExpireIf::kAlways;
    if (when == ExpireIf::kAlways) return Refuse(call, Concat({"ERR unknown argument: ", call[i]}));
    conflict |= parsed.when != ExpireIf::kAlways && parsed.when != when;
    parsed.when = when;
  }
  if (parsed.fields.empty()) return Refuse(call, "ERR missing FIELDS argument");
  if (conflict) return Refuse(call, "ERR Multiple condition flags specified");
  return parsed;
}

// Parses the arguments "key FIELDS count field ...", and returns the fields.
std::optional<Arguments> ParseFieldList(Call& call, const HashHandle<>& hash) {
  if (!call.Check(hash.Size())) return std::nullopt;
  if (!Is(call[2], "fields"))
    return Refuse(call, "ERR Mandatory argument FIELDS is missing or not at the right position");
  const int64_t count = ParseInteger(call[3]).value_or(0);
  if (count < 1) return Refuse(call, "ERR Number of fields must be a positive integer");
  if (static_cast<size_t>(count) != call.size() - 4)
    return Refuse(call, "ERR The `numfields` parameter must match the number of arguments");
  return call.arguments.subspan(4);
}

// Sends the keyspace notification `event` if an expiry was changed, and "hdel" if a field was
// deleted.
void NotifyFieldExpiries(Call& call, const std::vector<FieldExpiry>& results,
                         std::string_view event) {
  if (std::ranges::count(results, FieldExpiry::kSet) > 0)
    call.Notify(EventClass::kHash, event, call[1]);
  if (std::ranges::count(results, FieldExpiry::kDeleted) > 0)
    NotifyRemoval(call, EventClass::kHash, "hdel", call[1]);
}

void ReplyFieldExpiries(Call& call, const std::vector<FieldExpiry>& results, std::string_view event,
                        int unchanged) {
  call.reply.Array(results.size());
  for (const FieldExpiry each : results)
    call.reply.Integer(each == FieldExpiry::kUnchanged ? unchanged : static_cast<int>(each));
  NotifyFieldExpiries(call, results, event);
}

template <TimeUnit unit>
void HExpire(Call& call) {
  const auto hash = call.data().Hash(call.Key(1));
  if (!call.Check(hash.Size())) return;
  const auto at = ParseFieldExpiry(call, 2, unit);
  if (!at) return;
  const auto parsed = ParseFieldsToExpire(call);
  if (!parsed) return;
  const auto results = hash.ExpireAt(parsed->fields, *at, {.when = parsed->when});
  if (call.Check(results)) ReplyFieldExpiries(call, results->value, "hexpire", 0);
}

void HPersist(Call& call) {
  const auto hash = call.data().Hash(call.Key(1));
  const auto fields = ParseFieldList(call, hash);
  if (!fields) return;
  const auto results = hash.Persist(*fields);
  if (call.Check(results)) ReplyFieldExpiries(call, results->value, "hpersist", -1);
}

// Implements HTTL and its variants. They round the time up, whereas TTL rounds to the nearest unit.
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
    call.reply.Integer(!at                            ? -2
                       : at == absl::InfiniteFuture() ? -1
                                                      : absl::Ceil(*at - base, step) / step);
  }
}

// The arguments of HSETEX and HGETEX.
struct FieldsWithExpiry {
  Arguments words;               // The fields. In HSETEX, each field is followed by its value.
  std::optional<absl::Time> at;  // The new expiry time. InfiniteFuture() stands for PERSIST.
  bool keep_ttl = false;
  When when = When::kAlways;
};

// Parses "FIELDS count ..." at argument `i` into `words`, with `width` words per field. Advances
// `i` to the last parsed argument.
bool ParseCountedFields(Call& call, size_t& i, size_t width, Arguments& words) {
  if (!words.empty()) return Reject(call, "ERR FIELDS keyword specified multiple times");
  if (++i == call.size()) return Reject(call, "ERR wrong number of arguments");
  const auto count = static_cast<size_t>(ParseInteger(call[i]).value_or(0));
  if (count == 0 || count > INT32_MAX) return Reject(call, "ERR invalid number of fields");
  if (i + count * width >= call.size()) return Reject(call, "ERR wrong number of arguments");
  words = call.arguments.subspan(i + 1, count * width);
  i += words.size();
  return true;
}

std::optional<FieldsWithExpiry> ParseFieldsWithExpiry(Call& call, bool is_set) {
  FieldsWithExpiry parsed;
  for (size_t i = 2; i < call.size(); ++i) {
    const std::string_view word = call[i];
    const TimeUnit* const unit = UnitNamed(word);
    if (Is(word, "fields")) {
      if (!ParseCountedFields(call, i, is_set ? 2 : 1, parsed.words)) return std::nullopt;
    } else if (is_set && (Is(word, "fnx") || Is(word, "fxx"))) {
      if (parsed.when != When::kAlways)
        return Refuse(call, "ERR Only one of FXX or FNX arguments can be specified");
      parsed.when = Is(word, "fnx") ? When::kIfAbsent : When::kIfPresent;
    } else if (!unit && !Is(word, is_set ? "keepttl" : "persist")) {
      return Refuse(call, Concat({"ERR unknown argument: ", word}));
    } else if (parsed.at || parsed.keep_ttl) {
      return Refuse(call, Concat({"ERR Only one of EX, PX, EXAT, PXAT or ",
                                  is_set ? "KEEPTTL" : "PERSIST", " arguments can be specified"}));
    } else if (unit) {
      if (++i == call.size()) return Refuse(call, "ERR missing expire time");
      parsed.at = ParseFieldExpiry(call, i, *unit);
      if (!parsed.at) return std::nullopt;
    } else if (is_set) {
      parsed.keep_ttl = true;
    } else {
      parsed.at = absl::InfiniteFuture();
    }
  }
  if (parsed.words.empty()) return Refuse(call, "ERR missing FIELDS argument");
  return parsed;
}

void HSetEx(Call& call) {
  const auto parsed = ParseFieldsWithExpiry(call, /*is_set=*/true);
  if (!parsed) return;
  const auto hash = call.data().Hash(call.Key(1));
  std::vector<std::string_view> fields;
  std::vector<std::pair<std::string_view, std::string_view>> entries;
  for (size_t i = 0; i < parsed->words.size(); i += 2) {
    fields.push_back(parsed->words[i]);
    entries.emplace_back(parsed->words[i], parsed->words[i + 1]);
    if (parsed->when == When::kAlways) continue;
    const auto exists = hash.Contains(fields.back());
    if (!call.Check(exists)) return;
    if (*exists != (parsed->when == When::kIfPresent)) return call.reply.Integer(0);
  }
  if (!call.Check(hash.SetMany(entries, {.keep_ttl = parsed->keep_ttl}))) return;
  call.Notify(EventClass::kHash, "hset", call[1]);
  call.reply.Integer(1);
  if (!parsed->at) return;
  const auto results = hash.ExpireAt(fields, *parsed->at);
  // Roll back on failure, so that the fields are not stored without their expiry.
  if (!results.ok()) return call.Abort(ErrorOf(results.status()));
  NotifyFieldExpiries(call, results->value, "hexpire");
}

void HGetEx(Call& call) {
  const auto hash = call.data().Hash(call.Key(1));
  if (!call.Check(hash.Size())) return;
  const auto parsed = ParseFieldsWithExpiry(call, /*is_set=*/false);
  if (!parsed) return;
  auto values = hash.GetMany(parsed->words);
  if (!call.Check(values)) return;
  if (parsed->at) {
    const auto results = hash.ExpireAt(parsed->words, *parsed->at);
    if (!call.Check(results)) return;
    // Reply with null for each field that ExpireAt() did not find. This matters if a field is named
    // twice with an expiry in the past: the first occurrence deletes the field.
    for (size_t i = 0; i < values->size(); ++i) {
      if (results->value[i] == FieldExpiry::kNoSuchField) (*values)[i].reset();
    }
    NotifyFieldExpiries(call, results->value,
                        parsed->at == absl::InfiniteFuture() ? "hpersist" : "hexpire");
  }
  ReplyOptionalBulks(call.reply, *values);
}

void HGetDel(Call& call) {
  const auto hash = call.data().Hash(call.Key(1));
  const auto fields = ParseFieldList(call, hash);
  if (!fields) return;
  const auto values = hash.PopMany(*fields);
  if (!call.Check(values)) return;
  ReplyOptionalBulks(call.reply, values->value);
  if (std::ranges::any_of(values->value, [](const auto& value) { return value.has_value(); }))
    NotifyRemoval(call, EventClass::kHash, "hdel", call[1]);
}

}  // namespace

void AddHashExpiryCommands(CommandTable& table) {
  table.Add("hash", {
                        {"hexpire", -6, kWrite | kFast, HExpire<kSeconds>, kKey},
                        {"hexpireat", -6, kWrite | kFast, HExpire<kUnixSeconds>, kKey},
                        {"hexpiretime", -5, kReadOnly | kFast, HTtl<kUnixSeconds>, kKey},
                        {"hgetdel", -5, kWrite | kFast, HGetDel, kKey},
                        {"hgetex", -5, kWrite | kFast, HGetEx, kKey},
                        {"hpersist", -5, kWrite | kFast, HPersist, kKey},
                        {"hpexpire", -6, kWrite | kFast, HExpire<kMilliseconds>, kKey},
                        {"hpexpireat", -6, kWrite | kFast, HExpire<kUnixMilliseconds>, kKey},
                        {"hpexpiretime", -5, kReadOnly | kFast, HTtl<kUnixMilliseconds>, kKey},
                        {"hpttl", -5, kReadOnly | kFast, HTtl<kMilliseconds>, kKey},
                        {"hsetex", -6, kGrows | kFast, HSetEx, kKey},
                        {"httl", -5, kReadOnly | kFast, HTtl<kSeconds>, kKey},
                    });
}

}  // namespace vigil::redis
