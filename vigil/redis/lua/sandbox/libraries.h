// The libraries that scripts get, without what could crash the process, run on
// beyond the Budget, or outlast the script. Each function pushes its table.
#ifndef VIGIL_REDIS_LUA_SANDBOX_LIBRARIES_H_
#define VIGIL_REDIS_LUA_SANDBOX_LIBRARIES_H_

#include <lua.hpp>

namespace vigil::redis::lua {

void OpenBase(lua_State* L);  // the globals; also defines `coroutine`
void OpenTable(lua_State* L);
void OpenMath(lua_State* L);
void OpenBit(lua_State* L);
void OpenOs(lua_State* L);  // only `clock`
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
