// Library: the source text given to FUNCTION LOAD, and the functions that the source registers.
#ifndef VIGIL_REDIS_LUA_LIBRARY_H_
#define VIGIL_REDIS_LUA_LIBRARY_H_

#include <cstdint>
#include <lua.hpp>
#include <optional>
#include <string>
#include <vector>

namespace vigil::redis::lua {

struct Function {
  std::string name;
  std::optional<std::string> description = {};
  uint32_t flags = 0;  // A bit mask of ScriptFlag values.
};

struct Library {
  // The key under which the interpreter caches the loaded library. With a new id the source runs
  // again, which resets the library's Lua variables.
  std::string id;
  std::string source;
  bool mentions_info = false;  // True if the source mentions the INFO command.
  std::vector<Function> functions = {};
};

// Runs the compiled library on top of the stack, and appends the registered functions to
// `functions`. Replaces the top of the stack with a table that maps names to callbacks. On failure,
// leaves the error there instead and returns false.
//
// As in Redis, the only global during this run is a reduced `redis` table. The library therefore
// registers the same functions on every node and on every run.
bool RunLibrary(lua_State* L, std::vector<Function>& functions);

}  // namespace vigil::redis::lua

#endif  // VIGIL_REDIS_LUA_LIBRARY_H_
