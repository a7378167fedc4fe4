#include "vigil/redis/commands/groups.h"

#include "vigil/redis/commands/server.h"
#include "vigil/redis/lua/commands.h"
#include "vigil/redis/recipes/groups.h"
#include "vigil/redis/types/groups.h"

namespace vigil::redis {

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

}  // namespace vigil::redis
