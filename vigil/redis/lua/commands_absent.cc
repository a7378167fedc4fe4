// This file replaces commands.cc and function_commands.cc in a build without Lua.
#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/lua/commands.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

constexpr std::string_view kNoLua =
    "this Vigil was built without Lua, which was missing or turned off by VIGIL_BUILD_LUA";

}  // namespace

void AddScriptCommands(CommandTable& table) {
  table.AddMissing("eval evalsha eval_ro evalsha_ro script", kNoLua);
}

// Adds the FUNCTION subcommands that manage stored libraries, but makes LOAD and RESTORE fail. Even
// without Lua, a store can get libraries from an RDB file or by replication.
void AddFunctionCommands(CommandTable& table) {
  table.AddMissing("fcall fcall_ro", kNoLua);
  AddLibraryCommands(table, [](Call& call, const auto&, const auto&) {
    return Reject(call, Concat({"ERR ", kNoLua}));
  });
}

}  // namespace vigil::redis
