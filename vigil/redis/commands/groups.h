// The groups of commands, as Redis' documentation has them.
#ifndef VIGIL_REDIS_COMMANDS_GROUPS_H_
#define VIGIL_REDIS_COMMANDS_GROUPS_H_

#include "vigil/redis/dispatch/command_table.h"

namespace vigil::redis {

// All of them: the table of a port with a node.
void AddAllCommands(CommandTable& table);

// These need no node.
void AddConnectionCommands(CommandTable& table);     // AUTH, HELLO, CLIENT, ...
void AddIntrospectionCommands(CommandTable& table);  // COMMAND
void AddSubscribeCommands(CommandTable& table);      // (P)(UN)SUBSCRIBE, PUBSUB

// SELECT, SCAN, KEYS, DBSIZE, FLUSHDB, SWAPDB, ...; MONITOR and TIME
void AddDatabaseCommands(CommandTable& table);
void AddTrackingCommands(CommandTable& table);  // CLIENT TRACKING, ...
void AddTransactionCommands(CommandTable& table);
void AddPublishCommands(CommandTable& table);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_COMMANDS_GROUPS_H_
