// The TABLE.* commands, which expose the tables of a CacheNode. On a Node a table is ordinary keys, so
// only the port of a CacheNode has these commands.
#include "vigil/recipes/table.h"

#include <string>
#include <utility>

#include "vigil/redis/recipes/cache_read.h"
#include "vigil/redis/recipes/groups.h"
#include "vigil/redis/recipes/recipe_call.h"

namespace vigil::redis {
namespace {

// The value that a command names by its arguments 1 and 2.
struct Row {
  Store& store;
  Table<std::string>::Key key;
  Duration timeout;
};

// Replies with write(reply, *run(row)), with null for kNotFound, or with another error. `run` uses a
// worker, because only the blocking calls wait for a new replica's copy of the data.
void RunOnRow(Call& call, auto run, auto write) {
  const Row row{*call.service().store(),
                Table<std::string>(*call.service().cache_node(), call[1], {}).key(call[2]),
                call.session().options().write_timeout};
  call.session().Offload(call.reply, [row, run = std::move(run), write]() -> WriteReply {
    return [result = run(row), write](Reply& reply) {
      if (absl::IsNotFound(result.status())) return reply.Null();
      if (!result.ok()) return reply.Error(CacheErrorOf(result.status()));
      write(reply, *result);
    };
  });
}

constexpr auto kReplyApplied = [](Reply& reply, const auto& result) {
  reply.Integer(result.applied);
};

absl::StatusOr<Value> ReadRow(const Row& row) {
  if (absl::Status s = internal::AwaitCopy(row.store, row.timeout); !s.ok()) return s;
  absl::StatusOr<Value> local = row.store.Get(row.key.name, {row.key.database});
  if (!absl::IsNotFound(local.status())) return local;
  // Let the master confirm a miss. A replica that lags may lack a new session, and a web framework
  // answers a miss by deleting the user's cookie.
  auto fresh =
      row.store.Get(row.key.name, Freshness::Linearizable(), {row.key.database}, row.timeout);
  if (!fresh.ok()) return fresh.status();
  return Value(*std::move(fresh));
}

// TABLE.GET prefix key
void TableGet(Call& call) {
  RunOnRow(call, ReadRow, [](Reply& reply, const Value& value) {
    reply.Array(2);
    reply.Bulk(value.data);
    reply.Integer(absl::ToUnixMillis(value.expires_at));
  });
}

// TABLE.SET prefix key value ttl [NX | XX]
void TableSet(Call& call) {
  Duration ttl;
  bool if_absent = false, if_present = false;
  if (!ParseArgument(call, 4, &ttl) ||
      !ParseKeywords(call, 5, {{"nx", &if_absent}, {"xx", &if_present}}))
    return;
  if (if_absent && if_present) return call.reply.Error(kSyntaxError);
  const When when = if_absent ? When::kIfAbsent : if_present ? When::kIfPresent : When::kAlways;
  const auto set = [ttl, when, value = std::string(call[3])](const Row& row) {
    return row.store.Set(
        row.key.name, value,
        {.ttl = ttl, .when = when, .timeout = row.timeout, .database = row.key.database});
  };
  RunOnRow(call, set, kReplyApplied);
}

// TABLE.EXPIRE prefix key ttl
void TableExpire(Call& call) {
  Duration ttl;
  if (!ParseArgument(call, 3, &ttl)) return;
  const auto expire = [ttl](const Row& row) {
    return row.store.Expire(row.key.name, ttl,
                            {.timeout = row.timeout, .database = row.key.database});
  };
  RunOnRow(call, expire, kReplyApplied);
}

// TABLE.DEL prefix key
void TableDel(Call& call) {
  const auto remove = [](const Row& row) {
    return row.store.Delete(row.key.name, {.timeout = row.timeout, .database = row.key.database});
  };
  RunOnRow(call, remove, kReplyApplied);
}

}  // namespace

void AddTableCommands(CommandTable& table) {
  constexpr KeySpec kPrefix{1, 1, 1};
  constexpr uint32_t kAlone = kRecipeWrite | kNoMulti;
  table.Add("", {
                    {"table.del", 3, kAlone, TableDel, kPrefix},
                    {"table.expire", 4, kAlone, TableExpire, kPrefix},
                    {"table.get", 3, kRecipeRead | kNoMulti, TableGet, kPrefix},
                    {"table.set", -5, kAlone | kDenyOom, TableSet, kPrefix},
                });
}

}  // namespace vigil::redis
