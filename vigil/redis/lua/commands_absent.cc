// In place of commands.cc, in a build without Lua.
#include "vigil/redis/lua/commands.h"

namespace vigil::redis {

void AddScriptCommands(CommandTable& table) {
  table.AddMissing("eval evalsha eval_ro evalsha_ro script",
                   "this Vigil was built with VIGIL_BUILD_LUA=OFF");
}

}  // namespace vigil::redis
