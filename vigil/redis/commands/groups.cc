#include "vigil/redis/commands/groups.h"

#include "vigil/redis/commands/server.h"
#include "vigil/redis/lua/commands.h"
#include "vigil/redis/types/groups.h"

namespace vigil::redis {
namespace {

void AddMissingTypes(CommandTable& table) {
  table.AddMissing(
      "xack xadd xautoclaim xclaim xdel xgroup xinfo xlen xpending xrange "
      "xread xreadgroup xrevrange xsetid xtrim",
      "Vigil has no streams yet");
}

}  // namespace

void AddAllCommands(CommandTable& table) {
  AddConnectionCommands(table);
  AddClientCommands(table);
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
  AddKeyCommands(table);
  AddObjectCommands(table);
  AddSortCommands(table);
  AddDatabaseCommands(table);
  AddTrackingCommands(table);
  AddTransactionCommands(table);
  AddScriptCommands(table);
  AddPublishCommands(table);
  AddServerCommands(table);
  AddMissingTypes(table);
}

}  // namespace vigil::redis
