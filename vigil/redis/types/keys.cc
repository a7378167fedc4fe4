// The commands that work on named keys of any type, such as DEL, EXPIRE and RENAME.
#include <algorithm>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>

#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/rdb.h"
#include "vigil/redis/rdb/reader.h"
#include "vigil/redis/resp/text.h"
#include "vigil/redis/types/arguments.h"
#include "vigil/redis/types/groups.h"
#include "vigil/types/key.h"

namespace vigil::redis {
namespace {

void Del(Call& call) {
  int64_t deleted = 0;
  for (const std::string_view key : call.arguments.subspan(1)) {
    if (!call.Inspect(key)) continue;
    const auto gone = call.data().Delete(key, {.database = call.database()});
    if (!call.Check(gone)) return call.Abort(ErrorOf(gone.status()));
    call.Notify(EventClass::kGeneric, "del", key);
    ++deleted;
  }
  call.reply.Integer(deleted);
}

template <bool touch>
void Exists(Call& call) {
  int64_t found = 0;
  for (const std::string_view key : call.arguments.subspan(1))
    found += touch ? call.Get(key).has_value() : call.Inspect(key).has_value();
  call.reply.Integer(found);
}

void Type(Call& call) {
  const auto key = call.Inspect(call[1]);
  call.reply.Status(key ? kTypeNames[static_cast<size_t>(key->type)] : "none");
}

void SetExpiry(Call& call, absl::Time at, ExpireIf when) {
  const auto set = call.data().ExpireAt(call[1], at, {.when = when, .database = call.database()});
  if (!call.Check(set)) return;
  if (set->applied) NotifyExpiry(call, call[1], at);
  call.reply.Integer(set->applied);
}

template <const TimeUnit& unit>
void Expire(Call& call) {
  bool nx = false, xx = false, gt = false, lt = false;
  const size_t end = ParseFlags(call, 3, {{"nx", &nx}, {"xx", &xx}, {"gt", &gt}, {"lt", &lt}});
  if (end < call.size()) return call.reply.Error(Concat({"ERR Unsupported option ", call[end]}));
  if (nx && (xx || gt || lt)) {
    return call.reply.Error("ERR NX and XX, GT or LT options at the same time are not compatible");
  }
  if (gt && lt)
    return call.reply.Error("ERR GT and LT options at the same time are not compatible");
  const auto at = ParseExpiry(call, 2, unit, std::numeric_limits<int64_t>::min());
  if (!at) return;
  const auto key = call.Inspect(call[1]);
  // Check the condition XX (the key already has an expiry) here. XX may be combined with GT or LT,
  // but ExpireAt() accepts only one condition.
  if (!key || (xx && key->expires_at == absl::InfiniteFuture())) return call.reply.Integer(0);
  SetExpiry(call, *at,
            nx   ? ExpireIf::kNoExpiry
            : gt ? ExpireIf::kGreater
            : lt ? ExpireIf::kLess
                 : ExpireIf::kAlways);
}

void Persist(Call& call) {
  if (!call.Inspect(call[1])) return call.reply.Integer(0);
  SetExpiry(call, absl::InfiniteFuture(), ExpireIf::kAlways);
}

template <const TimeUnit& unit>
void Ttl(Call& call) {
  const auto key = call.Inspect(call[1]);
  if (!key) return call.reply.Integer(-2);
  if (key->expires_at == absl::InfiniteFuture()) return call.reply.Integer(-1);
  const int64_t base = unit.relative ? absl::ToUnixMillis(call.data().now()) : 0;
  const int64_t ms = std::max<int64_t>(absl::ToUnixMillis(key->expires_at) - base, 0);
  call.reply.Integer(ms / unit.milliseconds + (2 * (ms % unit.milliseconds) >= unit.milliseconds));
}

template <bool if_absent>
void Rename(Call& call) {
  if (!call.Inspect(call[1])) return call.reply.Error("ERR no such key");
  const auto renamed = call.data().Rename(
      call[1], call[2], {.only_if_absent = if_absent, .database = call.database()});
  if (!call.Check(renamed)) return;
  if (renamed->applied && call[1] != call[2]) {
    call.Notify(EventClass::kNew, "new", call[2]);
    call.Notify(EventClass::kGeneric, "rename_from", call[1]);
    call.Notify(EventClass::kGeneric, "rename_to", call[2]);
  }
  if (if_absent) {
    call.reply.Integer(renamed->applied);
  } else {
    call.reply.Ok();
  }
}

void Copy(Call& call) {
  std::optional<int> database = call.database();
  CopyOptions options;
  for (size_t i = 3; i < call.size(); ++i) {
    if (Is(call[i], "replace")) {
      options.replace = true;
    } else if (!Is(call[i], "db") || i + 1 == call.size()) {
      return call.reply.Error(kSyntaxError);
    } else if (!(database = call.Database(++i))) {
      return;
    }
  }
  options.database = database;
  const auto copied = call.data().Key(call.Key(1)).CopyTo(call[2], options);
  if (!ReplyCount(call, copied)) return;
  call.Notify(EventClass::kNew, "new", call[2], *database);
  call.Notify(EventClass::kGeneric, "copy_to", call[2], *database);
}

void Move(Call& call) {
  const auto database = call.Database(2);
  if (!database) return;
  const auto moved = call.data().Key(call.Key(1)).MoveTo(call[1], {.database = database});
  if (!ReplyCount(call, moved)) return;
  call.Notify(EventClass::kNew, "new", call[1], *database);
  call.Notify(EventClass::kGeneric, "move_from", call[1]);
  call.Notify(EventClass::kGeneric, "move_to", call[1], *database);
}

void Dump(Call& call) {
  const auto payload = DumpKey(call.data(), call.Key(1));
  if (absl::IsNotFound(payload.status())) return call.reply.Null();
  if (call.Check(payload)) call.reply.Bulk(*payload);
}

// Validates the value of RESTORE's option IDLETIME or FREQ at argument `i`. Both options are hints
// for Redis' eviction, which Vigil otherwise ignores.
bool CheckUsageHint(Call& call, size_t i, bool frequency) {
  const auto hint = call.Integer(i);
  if (!hint) return false;
  if (*hint >= 0 && (!frequency || *hint <= 255)) return true;
  return Reject(call, frequency ? "ERR Invalid FREQ value, must be >= 0 and <= 255"
                                : "ERR Invalid IDLETIME value, must be >= 0");
}

void Restore(Call& call) {
  RestoreKeyOptions options;
  absl::Time base = call.data().now();
  std::optional<bool> by_frequency;
  for (size_t i = 4; i < call.size(); ++i) {
    const bool frequency = Is(call[i], "freq");
    if (Is(call[i], "replace")) {
      options.replace = true;
    } else if (Is(call[i], "absttl")) {
      base = absl::UnixEpoch();
    } else if ((!frequency && !Is(call[i], "idletime")) || i + 1 == call.size() ||
               by_frequency == !frequency) {
      return call.reply.Error(kSyntaxError);
    } else if (!CheckUsageHint(call, ++i, by_frequency.emplace(frequency))) {
      return;
    }
  }
  const bool existed = call.Inspect(call[1]).has_value();
  if (existed && !options.replace)
    return call.reply.Error("BUSYKEY Target key name already exists.");
  const auto ttl = call.Integer(2);
  if (!ttl) return;
  if (*ttl < 0) return call.reply.Error("ERR Invalid TTL value, must be >= 0");
  if (*ttl > 0) options.expires_at = base + absl::Milliseconds(*ttl);
  // If a new key is already expired, only validate the payload. Writing and then deleting the key
  // would count as a change for WATCH.
  const bool only_checks = !existed && options.expires_at < call.data().now();
  rdb::Visitor nobody;
  const absl::Status restored = only_checks
                                    ? rdb::ReadPayload(call[3], {}, nobody)
                                    : RestoreKey(call.data(), call.Key(1), call[3], options);
  if (absl::IsDataLoss(restored)) return call.reply.Error("ERR " + std::string(restored.message()));
  if (!restored.ok()) return call.Abort(ErrorOf(restored));
  if (call.Inspect(call[1])) {
    call.Notify(EventClass::kNew, "new", call[1]);
    call.Notify(EventClass::kGeneric, "restore", call[1]);
  } else if (!only_checks) {
    call.Notify(existed ? EventClass::kGeneric : EventClass::kSilent, "del", call[1]);
  }
  call.reply.Ok();
}

}  // namespace

void AddKeyCommands(CommandTable& table) {
  table.Add("keyspace", {
                            {"copy", -3, kGrows, Copy, KeySpec::Copy()},
                            {"move", 3, kWrite | kFast, Move, KeySpec::Move()},
                            {"del", -2, kWrite, Del, kEachKey},
                            {"dump", 2, kReadOnly, Dump, kKey},
                            {"restore", -4, kGrows | kDangerous, Restore, kKey},
                            {"exists", -2, kReadOnly | kFast, Exists<false>, kEachKey},
                            {"expire", -3, kWrite | kFast, Expire<kSeconds>, kKey},
                            {"expireat", -3, kWrite | kFast, Expire<kUnixSeconds>, kKey},
                            {"expiretime", 2, kReadOnly | kFast, Ttl<kUnixSeconds>, kKey},
                            {"persist", 2, kWrite | kFast, Persist, kKey},
                            {"pexpire", -3, kWrite | kFast, Expire<kMilliseconds>, kKey},
                            {"pexpireat", -3, kWrite | kFast, Expire<kUnixMilliseconds>, kKey},
                            {"pexpiretime", 2, kReadOnly | kFast, Ttl<kUnixMilliseconds>, kKey},
                            {"pttl", 2, kReadOnly | kFast, Ttl<kMilliseconds>, kKey},
                            {"rename", 3, kWrite, Rename<false>, kTwoKeys},
                            {"renamenx", 3, kWrite | kFast, Rename<true>, kTwoKeys},
                            {"touch", -2, kReadOnly | kFast, Exists<true>, kEachKey},
                            {"ttl", 2, kReadOnly | kFast, Ttl<kSeconds>, kKey},
                            {"type", 2, kReadOnly | kFast, Type, kKey},
                            {"unlink", -2, kWrite | kFast, Del, kEachKey},
                        });
}

}  // namespace vigil::redis
