// Wrappers around Lua's C API that take C++ strings and closures.
//
// Lua is compiled as C++, so its errors are exceptions and run our destructors. Every call that may
// allocate must run inside Protected(). Otherwise a failed allocation makes Lua end the process.
#ifndef VIGIL_REDIS_LUA_SANDBOX_STACK_H_
#define VIGIL_REDIS_LUA_SANDBOX_STACK_H_

#include <lua.hpp>
#include <string_view>

namespace vigil::redis::lua {

inline void Push(lua_State* L, std::string_view text) {
  lua_pushlstring(L, text.empty() ? "" : text.data(), text.size());
}

// Returns the string at `index`. A number is converted in place. Any other type yields an empty
// string.
inline std::string_view ToString(lua_State* L, int index) {
  size_t size = 0;
  const char* data = lua_tolstring(L, index, &size);
  return {data == nullptr ? "" : data, size};
}

inline std::string_view CheckString(lua_State* L, int argument) {
  size_t size = 0;
  const char* data = luaL_checklstring(L, argument, &size);
  return {data, size};
}

// If table[name] has the Lua type `type`, pushes it and returns true. Ignores metamethods.
// REQUIRES: `table` is a positive index.
inline bool PushField(lua_State* L, int table, const char* name, int type) {
  lua_pushstring(L, name);
  lua_rawget(L, table);
  if (lua_type(L, -1) == type) return true;
  lua_pop(L, 1);
  return false;
}

// Runs `body` in protected mode. Returns false if `body` raised an error. Leaves the stack empty.
template <typename Body>
bool Protected(lua_State* L, Body body) {
  const auto call = [](lua_State* state) {
    Body& function = *static_cast<Body*>(lua_touserdata(state, 1));
    lua_settop(state, 0);
    function();
    return 0;
  };
  const int status = lua_cpcall(L, call, &body);
  lua_settop(L, 0);
  return status == 0;
}

// Sets `name` in the table on top of the stack.
inline void Define(lua_State* L, const char* name, lua_CFunction function) {
  lua_pushcfunction(L, function);
  lua_setfield(L, -2, name);
}

// Replaces the C function `name` of the table on top of the stack by `wrapper`. The wrapper must
// check the arguments, and then return CallWrapped(). The wrapper and the original function share
// one Lua call frame, so an error names the same function and line as in Redis.
inline void Wrap(lua_State* L, const char* name, lua_CFunction wrapper) {
  lua_getfield(L, -1, name);
  if (lua_getupvalue(L, -1, 1) == nullptr) lua_pushnil(L);
  // The wrapped function will run with the wrapper's upvalues. So its own upvalue must stay number
  // 1, and the function itself becomes number 2.
  lua_insert(L, -2);
  lua_pushcclosure(L, wrapper, 2);
  lua_setfield(L, -2, name);
}

inline int CallWrapped(lua_State* L) { return lua_tocfunction(L, lua_upvalueindex(2))(L); }

}  // namespace vigil::redis::lua

#endif  // VIGIL_REDIS_LUA_SANDBOX_STACK_H_
