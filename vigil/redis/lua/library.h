// Library: a source text of FUNCTION LOAD, and the functions that it registers when it runs.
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
  uint32_t flags = 0;  // of ScriptFlag
};

struct Library {
  std::string id;  // its local variables last as long as this stays the same
  std::string source;
  bool names_info = false;  // it may call that command
  std::vector<Function> functions = {};
};

// Runs the compiled library on top of the stack, and adds to `functions`. Replaces it by a
// table of the callbacks by name, or else by the error and returns false.
//
// As in Redis it sees no global but a small `redis` meanwhile. So it registers the same
// functions on each node, and whenever it runs again.
bool RunLibrary(lua_State* L, std::vector<Function>& functions);

}  // namespace vigil::redis::lua

#endif  // VIGIL_REDIS_LUA_LIBRARY_H_
