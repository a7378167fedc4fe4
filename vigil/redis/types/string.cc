// The commands of the group "string".
#include <algorithm>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/string_range.h"
#include "vigil/internal/hooks.h"
#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/resp/text.h"
#include "vigil/redis/types/arguments.h"
#include "vigil/redis/types/groups.h"
#include "vigil/types/key.h"

namespace vigil::redis {
namespace {

void ReplyValue(Reply& reply, const std::optional<ValueView>& value) {
  if (value && value->type == ValueType::kString) {
    reply.Bulk(value->data);
  } else {
    reply.Null();
  }
}

// Returns the length of the string whose key is argument 1, or 0 if the key is missing. For another
// type, replies with an error and returns nullopt.
//
// StringSize() and StringPart() avoid Call::Get(), which copies the whole value if an earlier
// command of the same transaction has written it.
std::optional<size_t> StringSize(Call& call) {
  const auto key = call.Inspect(call[1]);
  if (!CheckString(call, key)) return std::nullopt;
  return key ? key->size : 0;
}

// Returns a substring of the string whose key is argument 1.
// REQUIRES: the key is not a collection.
std::string StringPart(Call& call, uint64_t offset, uint64_t length) {
  return call.data().GetRange(call[1], offset, length, {call.database()}).value_or("");
}

// The options of SET, MSETEX and GETEX.
struct StringOptions {
  When when = When::kAlways;
  bool get = false;
  bool keep_ttl = false;
  bool persist = false;
  const TimeUnit* unit = nullptr;
  absl::Time expires_at = absl::InfiniteFuture();
  size_t time_at = 0;   // The index of the expiry argument. Valid only if `unit` is set.
  size_t equal_at = 0;  // The index of IFEQ's argument, or 0 if there is no IFEQ.
};

enum class OptionsOf { kSet, kMSetEx, kGetEx };

// Parses the options from argument `i` on. An option may be repeated, but not contradicted.
std::optional<StringOptions> ParseStringOptions(Call& call, size_t i, OptionsOf command) {
  const bool is_set = command != OptionsOf::kGetEx;
  StringOptions o;
  for (; i < call.size(); ++i) {
    const std::string_view word = call[i];
    const TimeUnit* const unit = UnitNamed(word);
    if (unit && (!o.unit || o.unit == unit) && !o.keep_ttl && !o.persist && i + 1 < call.size()) {
      o.unit = unit;
      o.time_at = ++i;
    } else if (is_set && Is(word, "nx") && o.when != When::kIfPresent) {
      o.when = When::kIfAbsent;
    } else if (is_set && Is(word, "xx") && o.when != When::kIfAbsent) {
      o.when = When::kIfPresent;
    } else if (command == OptionsOf::kSet && Is(word, "get")) {
      o.get = true;
    } else if (command == OptionsOf::kSet && Is(word, "ifeq") && i + 1 < call.size()) {
      o.equal_at = ++i;
    } else if (is_set && Is(word, "keepttl") && !o.unit) {
      o.keep_ttl = true;
    } else if (!is_set && Is(word, "persist") && !o.unit) {
      o.persist = true;
    } else {
      return Refuse(call, kSyntaxError);
    }
    if (o.equal_at != 0 && o.when != When::kAlways) return Refuse(call, kSyntaxError);
  }
  return o;
}

// Parses the expiry argument into `options.expires_at`. On failure, replies with an error and
// returns false.
bool ResolveExpiry(Call& call, StringOptions& options) {
  if (options.unit == nullptr) return true;
  const auto at = ParseExpiry(call, options.time_at, *options.unit, 1);
  if (at) options.expires_at = *at;
  return at.has_value();
}

// Sets `key`, and returns true if its conditions were met. If `options.get` is true, replies with
// the previous value. On failure, replies with an error and returns nullopt.
std::optional<bool> Store(Call& call, std::string_view key, std::string_view value,
                          StringOptions options) {
  if (!ResolveExpiry(call, options)) return std::nullopt;
  std::optional<ValueView> former;
  if (options.get || options.equal_at != 0) {
    former = call.Get(key);
    if (!CheckString(call, former)) return std::nullopt;
    if (options.equal_at != 0 && (!former || former->data != call[options.equal_at])) {
      if (options.get) ReplyValue(call.reply, former);
      return false;
    }
  }
  const auto set = call.data().Set(key, value,
                                   {.expires_at = options.expires_at,
                                    .keep_ttl = options.keep_ttl,
                                    .when = options.when,
                                    .database = call.database()});
  if (!call.Check(set)) return std::nullopt;
  if (options.get) ReplyValue(call.reply, former);
  if (!set->applied) return false;
  call.Notify(EventClass::kString, "set", key);
  if (options.unit) call.Notify(EventClass::kGeneric, "expire", key);
  return true;
}

void Set(Call& call) {
  const auto options = ParseStringOptions(call, 3, OptionsOf::kSet);
  if (!options) return;
  const auto applied = Store(call, call[1], call[2], *options);
  if (applied && !options->get) {
    if (*applied) {
      call.reply.Ok();
    } else {
      call.reply.Null();
    }
  }
}

void SetNx(Call& call) {
  if (const auto applied = Store(call, call[1], call[2], {When::kIfAbsent}))
    call.reply.Integer(*applied);
}

template <const TimeUnit& unit>
void SetEx(Call& call) {
  if (Store(call, call[1], call[3], {.unit = &unit, .time_at = 2})) call.reply.Ok();
}

void GetSet(Call& call) { Store(call, call[1], call[2], {.get = true}); }

void Get(Call& call) {
  const auto value = call.Get(call[1]);
  if (CheckString(call, value)) ReplyValue(call.reply, value);
}

void GetDel(Call& call) {
  const auto got = call.data().Key(call.Key(1)).GetAndDelete();
  if (!CheckUnlessMissing(call, got)) return;
  if (!got.ok()) return call.reply.Null();
  call.Notify(EventClass::kGeneric, "del", call[1]);
  call.reply.Bulk(got->value);
}

void GetEx(Call& call) {
  auto options = ParseStringOptions(call, 2, OptionsOf::kGetEx);
  if (!options) return;
  const auto key = call.Inspect(call[1]);
  if (!key || (!options->unit && !options->persist)) return Get(call);
  if (!CheckString(call, key) || !ResolveExpiry(call, *options)) return;
  const auto got = call.data().Key(call.Key(1)).GetAndExpireAt(options->expires_at);
  if (!call.Check(got)) return;
  if (options->unit || key->expires_at != absl::InfiniteFuture())
    NotifyExpiry(call, call[1], options->expires_at);
  call.reply.Bulk(got->value);
}

void MGet(Call& call) {
  call.reply.Array(call.size() - 1);
  for (const std::string_view key : call.arguments.subspan(1))
    ReplyValue(call.reply, call.Get(key));
}

// Sets all keys in `pairs`, and returns true. Sets no key and returns false if any key fails the
// condition `options.when`, or if a write fails.
bool StoreAll(Call& call, Arguments pairs, const StringOptions& options) {
  for (size_t i = 0; options.when != When::kAlways && i < pairs.size(); i += 2) {
    if (call.Inspect(pairs[i]).has_value() != (options.when == When::kIfPresent)) return false;
  }
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const auto set = call.data().Set(pairs[i], pairs[i + 1],
                                     {.expires_at = options.expires_at,
                                      .keep_ttl = options.keep_ttl,
                                      .database = call.database()});
    if (!set.ok()) {
      call.Abort(ErrorOf(set.status()));
      return false;
    }
    // Notify "expire" before "set", as Redis' MSETEX does. SET uses the opposite order.
    if (options.unit) call.Notify(EventClass::kGeneric, "expire", pairs[i]);
    call.Notify(EventClass::kString, "set", pairs[i]);
  }
  return true;
}

template <When when>
void MSet(Call& call) {
  if (call.size() % 2 == 0) return call.reply.Error(WrongArityError(call.command.name));
  const bool stored = StoreAll(call, call.arguments.subspan(1), {when});
  if (stored && when == When::kAlways) {
    call.reply.Ok();
  } else {
    call.reply.Integer(stored);
  }
}

void MSetEx(Call& call) {
  const int64_t count = ParseInteger(call[1]).value_or(0);
  if (count < 1 || count > INT32_MAX) return call.reply.Error("ERR invalid numkeys value");
  const size_t end = 2 + 2 * static_cast<size_t>(count);
  if (end > call.size()) return call.reply.Error("ERR wrong number of key-value pairs");
  auto options = ParseStringOptions(call, end, OptionsOf::kMSetEx);
  if (options && ResolveExpiry(call, *options))
    call.reply.Integer(StoreAll(call, call.arguments.subspan(2, end - 2), *options));
}

void Add(Call& call, int64_t delta) {
  const auto sum = call.data().Increment(call[1], delta, {.database = call.database()});
  if (absl::IsOutOfRange(sum.status()))
    return call.reply.Error("ERR increment or decrement would overflow");
  if (!call.Check(sum)) return;
  call.Notify(EventClass::kString, "incrby", call[1]);
  call.reply.Integer(sum->value);
}

void IncrBy(Call& call) {
  if (const auto delta = call.Integer(2)) Add(call, *delta);
}

void DecrBy(Call& call) {
  const auto delta = call.Integer(2);
  if (delta == std::numeric_limits<int64_t>::min())
    return call.reply.Error("ERR decrement would overflow");
  if (delta) Add(call, -*delta);
}

void IncrByFloat(Call& call) {
  const auto sum = IncrementDecimal(call.data().Key(call.Key(1)), call[2]);
  if (!call.Check(sum)) return;
  call.Notify(EventClass::kString, "incrbyfloat", call[1]);
  call.reply.Bulk(sum->value);
}

void Append(Call& call) {
  const auto size = StringSize(call);
  if (!size || !CheckLength(call, *size, call[2].size())) return;
  const auto appended = call.data().Append(call[1], call[2], {.database = call.database()});
  if (!call.Check(appended)) return;
  call.Notify(EventClass::kString, "append", call[1]);
  call.reply.Integer(static_cast<int64_t>(appended->size));
}

void Strlen(Call& call) {
  const auto size = StringSize(call);
  if (!size) return;
  call.reply.Integer(static_cast<int64_t>(*size));
  StringPart(call, 0, 0);  // Read zero bytes, so that eviction counts the key as used, as in Redis.
}

void SetRange(Call& call) {
  const auto offset = call.Integer(2);
  if (!offset) return;
  if (*offset < 0) return call.reply.Error("ERR offset is out of range");
  if (call[3].empty()) return Strlen(call);
  const auto at = static_cast<uint64_t>(*offset);
  if (!StringSize(call) || !CheckLength(call, at, call[3].size())) return;
  const auto written = call.data().SetRange(call[1], at, call[3], {.database = call.database()});
  if (!call.Check(written)) return;
  call.Notify(EventClass::kString, "setrange", call[1]);
  call.reply.Integer(static_cast<int64_t>(written->size));
}

void GetRange(Call& call) {
  const auto start = call.Integer(2);
  if (!start) return;
  const auto end = call.Integer(3);
  if (!end) return;
  const auto size = StringSize(call);
  if (!size) return;
  const StringRange range = StringRange::Clamp(*start, *end, static_cast<int64_t>(*size));
  if (range.empty() || (*end < 0 && *start < 0 && *start > *end)) return call.reply.Bulk("");
  call.reply.Bulk(StringPart(call, static_cast<size_t>(range.first),
                             static_cast<size_t>(range.last - range.first + 1)));
}

using CommonRun = CommonSubsequence::Run;

void ReplyRuns(Reply& reply, const std::vector<CommonRun>& runs, bool with_size) {
  reply.Array(runs.size());
  for (const CommonRun& run : runs) {
    reply.Array(with_size ? 3 : 2);
    for (const int64_t first : {run.offset, run.other_offset}) {
      reply.Array(2);
      reply.Integer(first);
      reply.Integer(first + run.size - 1);
    }
    if (with_size) reply.Integer(run.size);
  }
}

void Lcs(Call& call) {
  Reply& reply = call.reply;
  for (const std::string_view key : {call[1], call[2]}) {
    if (call.Inspect(key).value_or(KeyInfo{}).type != ValueType::kString)
      return reply.Error("ERR The specified keys must contain string values");
  }
  bool length = false, indexes = false, with_size = false;
  int64_t size_min = 0;
  for (size_t i = 3; i < call.size(); ++i) {
    if (Is(call[i], "len")) {
      length = true;
    } else if (Is(call[i], "idx")) {
      indexes = true;
    } else if (Is(call[i], "withmatchlen")) {
      with_size = true;
    } else if (Is(call[i], "minmatchlen") && i + 1 < call.size()) {
      const auto number = call.Integer(++i);
      if (!number) return;
      size_min = *number;
    } else {
      return reply.Error(kSyntaxError);
    }
  }
  if (length && indexes) {
    return reply.Error("ERR If you want both the length and indexes, please just use IDX.");
  }
  auto found = LongestCommonSubsequence(call.data().Key({call[1], {call.database()}}), call[2]);
  if (!call.Check(found)) return;
  auto& [runs, common] = *found;
  if (length) return reply.Integer(std::ssize(common));
  if (!indexes) return reply.Bulk(common);
  std::erase_if(runs, [&](const CommonRun& run) { return run.size < size_min; });
  std::ranges::reverse(runs);
  reply.Map(2);
  reply.Bulk("matches");
  ReplyRuns(reply, runs, with_size);
  reply.Field("len", std::ssize(common));
}

}  // namespace

void AddStringCommands(CommandTable& table) {
  table.Add("string", {
                          {"append", 3, kGrows | kFast, Append, kKey},
                          {"decr", 2, kGrows | kFast, [](Call& call) { Add(call, -1); }, kKey},
                          {"decrby", 3, kGrows | kFast, DecrBy, kKey},
                          {"get", 2, kReadOnly | kFast, Get, kKey},
                          {"getdel", 2, kWrite | kFast, GetDel, kKey},
                          {"getex", -2, kWrite | kFast, GetEx, kKey},
                          {"getrange", 4, kReadOnly, GetRange, kKey},
                          {"getset", 3, kGrows | kFast, GetSet, kKey},
                          {"incr", 2, kGrows | kFast, [](Call& call) { Add(call, 1); }, kKey},
                          {"incrby", 3, kGrows | kFast, IncrBy, kKey},
                          {"incrbyfloat", 3, kGrows | kFast, IncrByFloat, kKey},
                          {"lcs", -3, kReadOnly, Lcs, kTwoKeys},
                          {"mget", -2, kReadOnly | kFast, MGet, kEachKey},
                          {"mset", -3, kGrows, MSet<When::kAlways>, {1, -1, 2}},
                          {"msetex", -4, kGrows, MSetEx, KeySpec::CountedPairs()},
                          {"msetnx", -3, kGrows, MSet<When::kIfAbsent>, {1, -1, 2}},
                          {"psetex", 4, kGrows, SetEx<kMilliseconds>, kKey},
                          {"set", -3, kGrows, Set, kKey},
                          {"setex", 4, kGrows, SetEx<kSeconds>, kKey},
                          {"setnx", 3, kGrows | kFast, SetNx, kKey},
                          {"setrange", 4, kGrows, SetRange, kKey},
                          {"strlen", 2, kReadOnly | kFast, Strlen, kKey},
                          {"substr", 4, kReadOnly, GetRange, kKey},
                      });
}

}  // namespace vigil::redis
