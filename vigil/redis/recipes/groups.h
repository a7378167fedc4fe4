// Adds the commands that Redis does not have: queues, locks and rate limiters (vigil/recipes), and
// caches (vigil::Cache).
#ifndef VIGIL_REDIS_RECIPES_GROUPS_H_
#define VIGIL_REDIS_RECIPES_GROUPS_H_

#include "vigil/redis/dispatch/command_table.h"

namespace vigil::redis {

void AddQueueCommands(CommandTable& table);
void AddLockCommands(CommandTable& table);
void AddRateCommands(CommandTable& table);
void AddCacheCommands(CommandTable& table);
void AddTableCommands(CommandTable& table);  // Only for the port of a CacheNode.

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_RECIPES_GROUPS_H_
