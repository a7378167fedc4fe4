// The base library, `table`, `math`, `bit` and `os`.

#include <algorithm>
#include <climits>
#include <cmath>
#include <cstdint>
#include <ctime>
#include <string_view>

#include "vigil/redis/lua/sandbox/budget.h"
#include "vigil/redis/lua/sandbox/libraries.h"
#include "vigil/redis/lua/sandbox/sandbox.h"
#include "vigil/redis/lua/sandbox/stack.h"

extern "C" int luaopen_bit(lua_State* L);

namespace vigil::redis::lua {
namespace {

// Writing() and Reading() wrap functions such as rawset and rawget, which ignore metamethods. If
// the first argument is a read-only proxy (sandbox.h), Writing() raises an error, and Reading()
// substitutes the table behind the proxy.
int Writing(lua_State* L) {
  if (PushReadOnlyContents(L, 1)) RaiseReadOnly(L, /*level=*/0);
  return CallWrapped(L);
}

int Reading(lua_State* L) {
  if (PushReadOnlyContents(L, 1)) lua_replace(L, 1);
  return CallWrapped(L);
}

int LoadResult(lua_State* L, bool compiled) {
  if (compiled) return 1;
  lua_pushnil(L);
  lua_insert(L, -2);
  return 2;
}

int LoadString(lua_State* L) {
  const std::string_view source = CheckString(L, 1);
  return LoadResult(L, Compile(L, source, luaL_optstring(L, 2, source.data())));
}

// Implements `load`. Reads all chunks before parsing, because Lua code that runs during parsing can
// make the collector free the parser's objects (CVE-2025-49844).
int LoadFromReader(lua_State* L) {
  const char* name = luaL_optstring(L, 2, "=(load)");
  luaL_checktype(L, 1, LUA_TFUNCTION);
  lua_settop(L, 2);
  for (lua_pushliteral(L, "");; lua_concat(L, 2)) {
    lua_pushvalue(L, 1);
    if (lua_pcall(L, 0, 1, 0) != 0) return LoadResult(L, false);
    if (!lua_isnil(L, -1) && !lua_isstring(L, -1)) {
      lua_pushliteral(L, "reader function must return a string");
      return LoadResult(L, false);
    }
    if (ToString(L, -1).empty()) break;
  }
  return LoadResult(L, Compile(L, ToString(L, 3), name));
}

// As in Redis, pcall returns a command's error as a string instead of a table.
int Pcall(lua_State* L) {
  const int results = CallWrapped(L);
  if (!lua_toboolean(L, 1) && lua_istable(L, 2) && PushField(L, 2, "err", LUA_TSTRING)) {
    lua_replace(L, 2);
  }
  return results;
}

// Replaces Lua's `unpack`, whose range check can overflow (CVE-2025-46817).
int Unpack(lua_State* L) {
  luaL_checktype(L, 1, LUA_TTABLE);
  const int64_t first = luaL_optint(L, 2, 1);
  const int64_t last = luaL_optint(L, 3, lua_objlen(L, 1));
  const int64_t count = std::max<int64_t>(last - first + 1, 0);
  if (count > LUAI_MAXCSTACK || !lua_checkstack(L, static_cast<int>(count))) {
    return luaL_error(L, "too many results to unpack");
  }
  for (int64_t i = first; i <= last; ++i) {
    // Check the budget, because looking up a missing index may visit every key of the table.
    if (i % 16 == 0) Budget::Of(L).Check(L);
    lua_rawgeti(L, 1, static_cast<int>(i));
  }
  return static_cast<int>(count);
}

// Ignores changes to the collector's settings. They would affect later scripts, and can make every
// allocation trigger a full collection.
int CollectGarbage(lua_State* L) {
  const std::string_view option = luaL_optstring(L, 1, "collect");
  if (option != "stop" && !option.starts_with("set")) return CallWrapped(L);
  lua_pushinteger(L, 0);
  return 1;
}

// Moves one element for table.insert or table.remove, and checks the budget. Those functions can
// run very long, because they move every index up to the table's length, even absent ones. A few
// keys can give a length of 2^30, the start index may be negative, and each move may rehash the
// table.
void MoveElement(lua_State* L, int64_t from, int64_t to) {
  if (to % 16 == 0) Budget::Of(L).Check(L);
  lua_rawgeti(L, 1, static_cast<int>(from));
  lua_rawseti(L, 1, static_cast<int>(to));
}

int64_t CheckLength(lua_State* L) {
  luaL_checktype(L, 1, LUA_TTABLE);
  return static_cast<int64_t>(lua_objlen(L, 1));
}

int TableInsert(lua_State* L) {
  if (PushReadOnlyContents(L, 1)) RaiseReadOnly(L, /*level=*/0);
  const int64_t end = CheckLength(L) + 1;
  if (lua_gettop(L) != 2 && lua_gettop(L) != 3)
    return luaL_error(L, "wrong number of arguments to 'insert'");
  const int64_t index = lua_gettop(L) == 2 ? end : luaL_checkint(L, 2);
  for (int64_t i = end; i > index; --i) MoveElement(L, i - 1, i);
  lua_rawseti(L, 1, static_cast<int>(index));
  return 0;
}

int TableRemove(lua_State* L) {
  const int64_t last = CheckLength(L);
  const int index = luaL_optint(L, 2, last);
  if (index < 1 || index > last) return 0;
  lua_rawgeti(L, 1, index);
  for (int64_t i = index; i < last; ++i) MoveElement(L, i + 1, i);
  lua_pushnil(L);
  lua_rawseti(L, 1, static_cast<int>(last));
  return 1;
}

// Wraps table.sort, and supplies a comparison function if the script gives none. Each comparison is
// then a function call, at which the script's time limit is checked.
int TableSort(lua_State* L) {
  if (lua_istable(L, 1) && lua_isnoneornil(L, 2)) {
    lua_settop(L, 1);
    lua_pushcfunction(L, [](lua_State* state) {
      lua_pushboolean(state, lua_lessthan(state, 1, 2));
      return 1;
    });
  }
  return CallWrapped(L);
}

// Implements math.random, with the same sequence as Redis for each seed. Lua's own version would
// use the process-wide rand().
int Random(lua_State* L) {
  const double fraction = static_cast<double>(Sandbox::Of(L).Random() % INT_MAX) / INT_MAX;
  const int arguments = lua_gettop(L);
  if (arguments > 2) return luaL_error(L, "wrong number of arguments");
  if (arguments == 0) {
    lua_pushnumber(L, fraction);
    return 1;
  }
  const double low = arguments == 2 ? luaL_checkint(L, 1) : 1;
  const double high = luaL_checkint(L, arguments);
  luaL_argcheck(L, low <= high, arguments, "interval is empty");
  lua_pushnumber(L, std::floor(fraction * (high - low + 1)) + low);
  return 1;
}

int RandomSeed(lua_State* L) {
  Sandbox::Of(L).Seed(static_cast<uint32_t>(luaL_checkint(L, 1)));
  return 0;
}

// Wraps bit.tohex, and clamps its number of digits to between -8 and 8. The original overruns a
// buffer when asked for -2^31 digits (CVE-2024-31449).
int ToHex(lua_State* L) {
  if (lua_isnumber(L, 2)) {
    const double digits = lua_tonumber(L, 2);
    lua_pushnumber(L, std::isnan(digits) ? 8 : std::clamp(digits, -8.0, 8.0));
    lua_replace(L, 2);
  }
  return CallWrapped(L);
}

}  // namespace

void OpenBase(lua_State* L) {
  OpenOriginal(L, luaopen_base);
  for (const char* name : kWithheldGlobals) {
    lua_pushnil(L);
    lua_setfield(L, -2, name);
  }
  Define(L, "load", LoadFromReader);
  Define(L, "loadstring", LoadString);
  Wrap(L, "collectgarbage", CollectGarbage);
  Wrap(L, "next", Reading);
  Wrap(L, "pcall", Pcall);
  Wrap(L, "rawget", Reading);
  Wrap(L, "rawset", Writing);
  Wrap(L, "setmetatable", Writing);
  Define(L, "unpack", Unpack);
  // Make `pairs` use the wrapped `next`. `pairs` returns its upvalue as the iterator.
  lua_getfield(L, -1, "pairs");
  lua_getfield(L, -2, "next");
  lua_setupvalue(L, -2, 1);
  lua_pop(L, 1);
}

void OpenTable(lua_State* L) {
  OpenOriginal(L, luaopen_table);
  Define(L, "insert", TableInsert);
  Define(L, "remove", TableRemove);
  Wrap(L, "sort", TableSort);
}

void OpenMath(lua_State* L) {
  OpenOriginal(L, luaopen_math);
  Define(L, "random", Random);
  Define(L, "randomseed", RandomSeed);
}

void OpenBit(lua_State* L) {
  OpenOriginal(L, luaopen_bit);
  Wrap(L, "tohex", ToHex);
}

void OpenOs(lua_State* L) {
  lua_newtable(L);
  Define(L, "clock", [](lua_State* state) {
    lua_pushnumber(state, static_cast<double>(std::clock()) / CLOCKS_PER_SEC);
    return 1;
  });
}

}  // namespace vigil::redis::lua
