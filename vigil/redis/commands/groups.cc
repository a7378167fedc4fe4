#include "vigil/redis/commands/groups.h"

#include "absl/strings/str_replace.h"
#include "vigil/metrics.h"
#include "vigil/redis/commands/server.h"
#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/redis/lua/commands.h"
#include "vigil/redis/recipes/groups.h"
#include "vigil/redis/recipes/recipe_call.h"
#include "vigil/redis/resp/text.h"
#include "vigil/redis/types/groups.h"

namespace vigil::redis {
namespace {

// INFO [section ...], with the sections of InfoText().
void CacheNodeInfo(Call& call) {
  const NodeStatus status = call.service().cache_node()->status();
  std::string text = call.size() == 1 ? InfoText(status) : "";
  for (const std::string_view name : call.arguments.subspan(1))
    text += InfoText(status,
                     Is(name, "all") || Is(name, "everything") || Is(name, "default") ? "" : name);
  call.reply.Verbatim(absl::StrReplaceAll(text, {{"\n", "\r\n"}}));
}

// PUBLISH channel message. On other nodes the command runs in a transaction, which a CacheNode lacks.
void CacheNodePublish(Call& call) {
  const auto receivers = static_cast<int64_t>(call.service().channels().CountReceivers(call[1]));
  const WriteOptions options{.timeout = call.session().options().write_timeout};
  Await(call, call.service().cache_node()->async().Publish(call[1], call[2], options),
        [receivers](absl::StatusOr<Receipt> sent) {
          return ReplyTo(std::move(sent), [=](Reply& reply, auto&) { reply.Integer(receivers); });
        });
}

}  // namespace

void AddAllCommands(CommandTable& table) {
  AddConnectionCommands(table);
  AddIntrospectionCommands(table);
  AddSubscribeCommands(table);
  AddStringCommands(table);
  AddHyperLogLogCommands(table);
  AddBitmapCommands(table);
  AddHashCommands(table);
  AddHashExpiryCommands(table);
  AddSetCommands(table);
  AddSortedSetCommands(table);
  AddGeoCommands(table);
  AddListCommands(table);
  AddStreamCommands(table);
  AddStreamReadCommands(table);
  AddStreamGroupCommands(table);
  AddStreamInfoCommands(table);
  AddKeyCommands(table);
  AddObjectCommands(table);
  AddSortCommands(table);
  AddQueueCommands(table);
  AddLockCommands(table);
  AddRateCommands(table);
  AddCacheCommands(table);
  AddDatabaseCommands(table);
  AddTrackingCommands(table);
  AddTransactionCommands(table);
  AddScriptCommands(table);
  AddFunctionCommands(table);
  AddPublishCommands(table);
  AddServerCommands(table);
}

void AddCacheNodeCommands(CommandTable& table, bool has_peers) {
  AddConnectionCommands(table);
  AddIntrospectionCommands(table);
  AddCacheCommands(table);
  AddTrackingCommands(table);
  table.Add("", {{"info", -1, kLoading | kStale | kDangerous, CacheNodeInfo}});
  if (!has_peers) {
    AddLockCommands(table);
    AddRateCommands(table);
    AddTableCommands(table);
    AddSubscribeCommands(table);
    table.Add("", {{"publish", 3, kRecipeWrite | kPubSub | kNoMulti, CacheNodePublish}});
  }
  table.RefuseAll(kCacheOnlyError);
}

}  // namespace vigil::redis
