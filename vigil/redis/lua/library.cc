#include "vigil/redis/lua/library.h"

#include <algorithm>
#include <new>
#include <string_view>
#include <utility>

#include "vigil/redis/lua/conversions.h"
#include "vigil/redis/lua/sandbox/sandbox.h"
#include "vigil/redis/lua/sandbox/stack.h"
#include "vigil/redis/lua/script.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis::lua {
namespace {

// The state of redis.register_function. It lives on Lua's heap, because a library can keep a
// reference to that function after loading.
struct Registration {
  std::vector<Function>* functions;  // Null once the library has finished loading.
  size_t bytes = 0;                  // The memory that `functions` uses outside Lua's heap.
};

// Returns the flags that are named in the table on top of the stack.
uint32_t ReadFunctionFlags(lua_State* L) {
  uint32_t flags = 0;
  for (int i = 1; lua_rawgeti(L, -1, i), !lua_isnil(L, -1); ++i) {
    const auto* known = std::ranges::find_if(
        kScriptFlags, [L](auto& flag) { return Is(ToString(L, -1), flag.second); });
    Expect(L, known != std::end(kScriptFlags), "unknown flag given");
    flags |= known->first;
    lua_pop(L, 1);
  }
  lua_pop(L, 1);
  return flags;
}

// ReadNamedArguments() and ReadPositionalArguments() both leave the callback at stack index 2.
Function ReadNamedArguments(lua_State* L) {
  Expect(L, lua_istable(L, 1),
         "calling redis.register_function with a single argument is only applicable to Lua table "
         "(representing named arguments).");
  Function function;
  bool has_name = false;
  for (lua_settop(L, 3); lua_next(L, 1) != 0; lua_pop(L, 1)) {
    Expect(L, lua_isstring(L, 3),
           "named argument key given to redis.register_function is not a string");
    const std::string_view key = ToString(L, 3);
    const auto expect = [&](bool holds, std::string_view type) {
      Expect(L, holds,
             Concat({key, " argument given to redis.register_function must be a ", type}));
    };
    if (Is(key, "function_name")) {
      expect(has_name = lua_isstring(L, 4), "string");
      function.name = ToString(L, 4);
    } else if (Is(key, "description")) {
      expect(lua_isstring(L, 4), "string");
      function.description = ToString(L, 4);
    } else if (Is(key, "callback")) {
      expect(lua_isfunction(L, 4), "function");
      lua_pushvalue(L, 4);
      lua_replace(L, 2);
    } else {
      Expect(L, Is(key, "flags"), "unknown argument given to redis.register_function");
      Expect(
          L, lua_istable(L, 4),
          "flags argument to redis.register_function must be a table representing function flags");
      function.flags = ReadFunctionFlags(L);
    }
  }
  Expect(L, has_name, "redis.register_function must get a function name argument");
  Expect(L, lua_isfunction(L, 2), "redis.register_function must get a callback argument");
  return function;
}

Function ReadPositionalArguments(lua_State* L) {
  Expect(L, lua_gettop(L) == 2, "wrong number of arguments to redis.register_function");
  Expect(L, lua_isstring(L, 1), "first argument to redis.register_function must be a string");
  Expect(L, lua_isfunction(L, 2), "second argument to redis.register_function must be a function");
  return {std::string(ToString(L, 1))};
}

// Implements redis.register_function. The upvalues are the Registration and the table of callbacks.
int RegisterFunction(lua_State* L) {
  auto& to = *static_cast<Registration*>(lua_touserdata(L, lua_upvalueindex(1)));
  const int callbacks = lua_upvalueindex(2);
  Expect(L, to.functions != nullptr,
         "redis.register_function can only be called on FUNCTION LOAD command");
  Function function = lua_gettop(L) == 1 ? ReadNamedArguments(L) : ReadPositionalArguments(L);
  Expect(L, IsFunctionName(function.name), kFunctionNameRule);
  lua_getfield(L, callbacks, function.name.c_str());
  Expect(L, lua_isnil(L, -1), "Function already exists in the library");
  to.bytes += sizeof function + function.name.size() +
              (function.description ? function.description->size() : 0);
  Budget::Of(L).Check(L, to.bytes);
  lua_pushvalue(L, 2);
  lua_setfield(L, callbacks, function.name.c_str());
  to.functions->push_back(std::move(function));
  return 0;
}

// Pops redis.register_function, and pushes the globals that a library sees while it loads.
void PushLibraryGlobals(lua_State* L) {
  const int register_function = lua_gettop(L);
  lua_getglobal(L, "redis");
  lua_newtable(L);
  lua_newtable(L);
  for (const char* name : {"log", "LOG_DEBUG", "LOG_VERBOSE", "LOG_NOTICE", "LOG_WARNING",
                           "REDIS_VERSION", "REDIS_VERSION_NUM"}) {
    lua_getfield(L, register_function + 1, name);
    lua_setfield(L, -2, name);
  }
  lua_pushvalue(L, register_function);
  lua_setfield(L, -2, "register_function");
  MakeStrict(L);
  lua_setfield(L, -2, "redis");
  MakeStrict(L);
  lua_replace(L, register_function);
  lua_pop(L, 1);
}

}  // namespace

bool RunLibrary(lua_State* L, std::vector<Function>& functions) {
  const int library = lua_gettop(L);
  const int callbacks = library + 2, globals = library + 3;
  auto* const registration =
      new (lua_newuserdata(L, sizeof(Registration))) Registration{&functions};
  lua_newtable(L);
  lua_pushvalue(L, library + 1);
  lua_pushvalue(L, callbacks);
  lua_pushcclosure(L, RegisterFunction, 2);
  PushLibraryGlobals(L);
  lua_pushvalue(L, globals);
  lua_setfenv(L, library);
  lua_pushvalue(L, library);
  const bool ran = lua_pcall(L, 0, 0, 0) == 0;
  registration->functions = nullptr;
  if (ran) {
    // The library's functions keep `globals` as their environment. From now on, that table forwards
    // to the normal script globals.
    lua_getmetatable(L, LUA_GLOBALSINDEX);
    lua_setmetatable(L, globals);
    lua_pushvalue(L, callbacks);
  }
  lua_replace(L, library);
  lua_settop(L, library);
  return ran;
}

}  // namespace vigil::redis::lua
