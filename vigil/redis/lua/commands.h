// EVAL, EVALSHA, their _RO forms, and SCRIPT; FCALL, FCALL_RO and FUNCTION.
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

// The table owns their interpreter and cache. In a build without Lua, it learns
// that they are missing.
void AddScriptCommands(CommandTable& table);
void AddFunctionCommands(CommandTable& table);

// Whether libraries may be added to those that are kept. If not, it has replied.
using CheckLibraries =
    std::function<bool(Call&, const rdb::Libraries& kept, const rdb::Libraries& added)>;
// FUNCTION LOAD at a cost that does not grow with the other libraries. It replies, unless it
// returns false, as it does for a name that is taken. Then nothing was done.
using LoadNewLibrary = std::function<bool(Call&, const std::string& name, std::string_view source)>;
// The part of AddFunctionCommands that needs no Lua. Both functions may be null.
void AddLibraryCommands(CommandTable& table, const CheckLibraries& check,
                        const LoadNewLibrary& load_new = nullptr);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_LUA_COMMANDS_H_
