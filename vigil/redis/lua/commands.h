// The scripting commands: EVAL, EVALSHA, FCALL, their _RO variants, SCRIPT and FUNCTION.
#ifndef VIGIL_REDIS_LUA_COMMANDS_H_
#define VIGIL_REDIS_LUA_COMMANDS_H_

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "vigil/redis/dispatch/command_table.h"
#include "vigil/redis/rdb/libraries.h"

namespace vigil::redis {

inline constexpr uint32_t kRunsScript =
    kAllKeys | kNoScript | kStale | kSkipMonitor | kNoMandatoryKeys;

// These functions add the commands to `table`, which then owns their interpreter and cache. A build
// without Lua registers the commands that need Lua as missing.
void AddScriptCommands(CommandTable& table);
void AddFunctionCommands(CommandTable& table);

// Returns true if the libraries `added` may join the libraries `kept`. Otherwise replies with an
// error and returns false.
using CheckLibraries =
    std::function<bool(Call&, const rdb::Libraries& kept, const rdb::Libraries& added)>;
// The fast path of FUNCTION LOAD, whose cost does not depend on the other libraries. Returns true
// if it has replied. Returns false without any effect if it cannot handle the call, for example
// because the name is taken.
using LoadNewLibrary = std::function<bool(Call&, const std::string& name, std::string_view source)>;
// Adds the FUNCTION subcommands that need no Lua. `check` and `load_new` may be null.
void AddLibraryCommands(CommandTable& table, const CheckLibraries& check,
                        const LoadNewLibrary& load_new = nullptr);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_LUA_COMMANDS_H_
