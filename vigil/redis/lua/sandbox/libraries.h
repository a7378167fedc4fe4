// The Lua libraries that are available to scripts. They omit or replace every function that could
// crash the process, escape the Budget, or affect later scripts. Each Open function pushes its
// library's table.
#ifndef VIGIL_REDIS_LUA_SANDBOX_LIBRARIES_H_
#define VIGIL_REDIS_LUA_SANDBOX_LIBRARIES_H_

#include <lua.hpp>

namespace vigil::redis::lua {

void OpenBase(lua_State* L);  // Pushes the table of globals, and also defines `coroutine`.
void OpenTable(lua_State* L);
void OpenMath(lua_State* L);
void OpenBit(lua_State* L);
void OpenOs(lua_State* L);  // Provides only os.clock.
void OpenString(lua_State* L);
void OpenCjson(lua_State* L);
void OpenCmsgpack(lua_State* L);
void OpenStruct(lua_State* L);

// Calls one of Lua's own luaopen_ functions.
inline void OpenOriginal(lua_State* L, lua_CFunction open) {
  lua_pushcfunction(L, open);
  lua_call(L, 0, 1);
}

}  // namespace vigil::redis::lua

#endif  // VIGIL_REDIS_LUA_SANDBOX_LIBRARIES_H_
