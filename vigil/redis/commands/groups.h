// Functions that add commands to a CommandTable, grouped as in Redis' documentation.
#ifndef VIGIL_REDIS_COMMANDS_GROUPS_H_
#define VIGIL_REDIS_COMMANDS_GROUPS_H_

#include "vigil/redis/dispatch/command_table.h"

namespace vigil::redis {

// Adds every command. This builds the table of a port that serves a node.
void AddAllCommands(CommandTable& table);
// Builds the table of a port that serves a CacheNode. Any other command gets kCacheOnlyError.
void AddCacheNodeCommands(CommandTable& table, bool has_peers);
inline constexpr char kCacheOnlyError[] =
    "CACHEONLY a CacheNode holds only caches. With a registry and without peers, it also has "
    "locks, "
    "rate limits and messages. Keys, queues and transactions need another node, with a data_dir or "
    "with members";

// These three groups also work on a port without a node, such as a sentinel's port.
void AddConnectionCommands(CommandTable& table);     // AUTH, HELLO, CLIENT, ...
void AddIntrospectionCommands(CommandTable& table);  // COMMAND
void AddSubscribeCommands(CommandTable& table);      // (P)(UN)SUBSCRIBE, PUBSUB

// Adds SELECT, SCAN, KEYS, DBSIZE, FLUSHDB, SWAPDB and similar commands, plus MONITOR and TIME.
void AddDatabaseCommands(CommandTable& table);
void AddTrackingCommands(CommandTable& table);  // CLIENT TRACKING, ...
void AddTransactionCommands(CommandTable& table);
void AddPublishCommands(CommandTable& table);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_COMMANDS_GROUPS_H_
