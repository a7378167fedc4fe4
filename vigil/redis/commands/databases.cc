// The commands that concern whole databases, and MONITOR and TIME.
#include <algorithm>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/clock.h"
#include "vigil/redis/commands/groups.h"
#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/resp/text.h"
#include "vigil/redis/session/session.h"
#include "vigil/redis/types/arguments.h"
#include "vigil/redis/types/members.h"

namespace vigil::redis {
namespace {

void Select(Call& call) {
  const auto database = call.Database(1);
  if (!database) return;
  call.Select(*database);
  call.reply.Ok();
}

void DbSize(Call& call) {
  call.reply.Integer(static_cast<int64_t>(call.data().KeyCount({call.database()})));
}

void RandomKey(Call& call) {
  const auto key = call.data().RandomKey({call.database()});
  if (key) {
    call.reply.Bulk(*key);
  } else {
    call.reply.Null();
  }
}

// Scans one page of keys that match `pattern`. An empty pattern needs special handling: in
// ScanOptions it matches every key, but in Redis it matches only the empty key.
ScanPage ScanMatching(Call& call, uint64_t cursor, std::string_view pattern, size_t count,
                      std::optional<ValueType> type = {}) {
  ScanPage page = call.data().Scan({.cursor = cursor,
                                    .pattern = std::string(pattern == "*" ? "" : pattern),
                                    .type = type,
                                    .count = count,
                                    .database = call.database()});
  if (pattern.empty())
    std::erase_if(page.keys, [](const std::string& key) { return !key.empty(); });
  return page;
}

void Keys(Call& call) {
  std::vector<std::string> keys;
  ScanPage page;
  do {
    page = ScanMatching(call, page.cursor, call[1], 10'000);
    std::move(page.keys.begin(), page.keys.end(), std::back_inserter(keys));
  } while (page.cursor != 0);
  call.reply.Bulks(keys);
}

std::optional<ValueType> TypeNamed(std::string_view name) {
  for (size_t i = 0; i < std::size(kTypeNames); ++i) {
    if (Is(name, kTypeNames[i])) return static_cast<ValueType>(i);
  }
  return std::nullopt;
}

void Scan(Call& call) {
  const auto scan = ParseScan(call, /*collection=*/std::nullopt);
  if (!scan) return;
  const auto type = scan->type ? TypeNamed(*scan->type) : std::nullopt;
  const ScanPage page = scan->type && !type
                            ? ScanPage{}
                            : ScanMatching(call, scan->cursor, scan->pattern, scan->count, type);
  BeginScanReply(call, page.cursor);
  call.reply.Bulks(page.keys);
}

template <bool all>
void Flush(Call& call) {
  if (call.size() > 2 || (call.size() == 2 && !Is(call[1], "sync") && !Is(call[1], "async")))
    return call.reply.Error(kSyntaxError);
  if (call.Check(all ? call.data().FlushAll()
                     : call.data().FlushDatabase({.database = call.database()})))
    call.reply.Ok();
}

void SwapDb(Call& call) {
  for (const size_t i : {1u, 2u}) {
    const std::optional<int64_t> number = ParseInteger(call[i]);
    if (number && *number == static_cast<int32_t>(*number)) continue;
    return call.reply.Error(i == 1 ? "ERR invalid first DB index" : "ERR invalid second DB index");
  }
  const auto first = call.Database(1);
  if (!first) return;
  const auto second = call.Database(2);
  if (second && call.Check(call.data().SwapDatabases(*first, *second))) call.reply.Ok();
}

void Monitor(Call& call) {
  Session& session = call.session();
  if (!session.may_wait())
    return call.reply.Error("ERR MONITOR isn't allowed for DENY BLOCKING client");
  if (session.state().monitor) return;
  session.state().monitor = true;
  call.service().clients().SetMonitor(session.mailbox(), true);
  call.reply.Ok();
}

void Time(Call& call) {
  const int64_t now = absl::ToUnixMicros(absl::Now());
  call.reply.Bulks({std::to_string(now / 1'000'000), std::to_string(now % 1'000'000)});
}

}  // namespace

void AddDatabaseCommands(CommandTable& table) {
  constexpr uint32_t kAnyTime = kLoading | kStale;
  table.Add("keyspace", {
                            {"dbsize", 1, kReadOnly | kAllKeys | kFast, DbSize},
                            {"flushall", -1, kWrite | kAllKeys | kDangerous, Flush<true>},
                            {"flushdb", -1, kWrite | kAllKeys | kDangerous, Flush<false>},
                            {"keys", 2, kReadOnly | kAllKeys | kDangerous, Keys},
                            {"randomkey", 1, kReadOnly | kAllKeys, RandomKey},
                            {"scan", -2, kReadOnly | kAllKeys, Scan},
                            {"swapdb", 3, kWrite | kAllKeys | kFast | kDangerous, SwapDb},
                        });
  table.Add("connection", {{"select", 2, kPure | kAnyTime | kFast, Select}});
  table.Add("", {{"monitor", 1, kAdmin | kNoScript | kAnyTime, Monitor},
                 {"time", 1, kPure | kAnyTime | kFast, Time}});
}

}  // namespace vigil::redis
