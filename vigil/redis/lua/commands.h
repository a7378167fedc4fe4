// EVAL, EVALSHA, their _RO forms, and SCRIPT.
#ifndef VIGIL_REDIS_LUA_COMMANDS_H_
#define VIGIL_REDIS_LUA_COMMANDS_H_

#include "vigil/redis/dispatch/command_table.h"

namespace vigil::redis {

// The table owns their interpreter and cache. In a build without Lua, it learns
// that they are missing.
void AddScriptCommands(CommandTable& table);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_LUA_COMMANDS_H_
