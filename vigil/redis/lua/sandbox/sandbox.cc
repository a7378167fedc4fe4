#include "vigil/redis/lua/sandbox/sandbox.h"

#include <utility>

#include "vigil/redis/lua/sandbox/libraries.h"
#include "vigil/redis/lua/sandbox/stack.h"

namespace vigil::redis::lua {
namespace {

// The address of this variable is a table key that no script can forge. In the registry, the key
// maps to the Sandbox. In a proxy's metatable, it maps to the underlying table.
char private_key;

int RefuseWrite(lua_State* L) { return RaiseReadOnly(L, /*level=*/1); }

int RefuseUnknownGlobal(lua_State* L) {
  const std::string_view name = CheckString(L, 2);
  for (const char* withheld : kWithheldGlobals) {
    if (name == withheld) Sandbox::Of(L).ReportViolation();
  }
  return luaL_error(L, "Script attempted to access nonexistent global variable '%s'", name.data());
}

// Replaces the table on top of the stack with a read-only proxy. getmetatable(proxy) returns the
// value at stack index `facade`, or false if `facade` is 0.
void MakeReadOnly(lua_State* L, int facade) {
  const int contents = lua_gettop(L);
  lua_newtable(L);
  lua_createtable(L, 0, 4);
  lua_pushlightuserdata(L, &private_key);
  lua_pushvalue(L, contents);
  lua_rawset(L, -3);
  lua_pushvalue(L, contents);
  lua_setfield(L, -2, "__index");
  Define(L, "__newindex", RefuseWrite);
  if (facade == 0) {
    lua_pushboolean(L, false);
  } else {
    lua_pushvalue(L, facade);
  }
  lua_setfield(L, -2, "__metatable");
  lua_setmetatable(L, -2);
  lua_replace(L, contents);
}

void RefuseUnknownNames(lua_State* L) {
  lua_newtable(L);
  Define(L, "__index", RefuseUnknownGlobal);
  lua_setmetatable(L, -2);
}

void OpenLibraries(lua_State* L, const std::function<void(lua_State*)>& open_redis) {
  constexpr int kFacade = 1;
  constexpr int kGlobals = 2;
  lua_newtable(L);
  MakeReadOnly(L, 0);
  OpenBase(L);
  const auto add = [L](const char* name, const auto& open) {
    open(L);
    MakeReadOnly(L, kFacade);
    lua_setfield(L, kGlobals, name);
  };
  add("coroutine", [L](lua_State*) { lua_getglobal(L, "coroutine"); });
  add("table", OpenTable);
  add("string", OpenString);
  add("math", OpenMath);
  add("bit", OpenBit);
  add("os", OpenOs);
  add("cjson", OpenCjson);
  add("cmsgpack", OpenCmsgpack);
  add("struct", OpenStruct);
  add("redis", open_redis);

  // Hide the metatable of strings, which would expose the writable `string` table.
  lua_pushliteral(L, "");
  lua_getmetatable(L, -1);
  lua_pushvalue(L, kFacade);
  lua_setfield(L, -2, "__metatable");
  lua_settop(L, kGlobals);

  RefuseUnknownNames(L);
  lua_pushvalue(L, kGlobals);
  MakeReadOnly(L, kFacade);
  lua_pushvalue(L, -1);
  lua_setfield(L, kGlobals, "_G");
  lua_replace(L, LUA_GLOBALSINDEX);
}

}  // namespace

std::unique_ptr<Sandbox> Sandbox::Create(const KillSwitch& kill_switch,
                                         const std::function<void(lua_State*)>& open_redis) {
  std::unique_ptr<Sandbox> sandbox(new Sandbox(kill_switch));
  lua_State* L = sandbox->state_;
  if (L == nullptr) return nullptr;
  sandbox->Begin({.time = absl::InfiniteDuration()}, 0);
  const bool opened = Protected(L, [&] {
    lua_pushlightuserdata(L, &private_key);
    lua_pushlightuserdata(L, sandbox.get());
    lua_rawset(L, LUA_REGISTRYINDEX);
    OpenLibraries(L, open_redis);
  });
  return opened ? std::move(sandbox) : nullptr;
}

Sandbox& Sandbox::Of(lua_State* L) {
  lua_pushlightuserdata(L, &private_key);
  lua_rawget(L, LUA_REGISTRYINDEX);
  void* sandbox = lua_touserdata(L, -1);
  lua_pop(L, 1);
  return *static_cast<Sandbox*>(sandbox);
}

Sandbox::~Sandbox() {
  if (state_ == nullptr) return;
  // Remove the hook that enforces the limits. After an exceeded limit, it would stop cjson's
  // finalizer from freeing its buffer.
  lua_sethook(state_, nullptr, 0, 0);
  lua_close(state_);
}

void Sandbox::Begin(const Limits& limits, uint32_t seed) {
  budget_.Begin(limits);
  Seed(seed);
  violated_ = false;
}

void Sandbox::SetGlobal(const char* name) {
  PushReadOnlyContents(state_, LUA_GLOBALSINDEX);
  lua_insert(state_, -2);
  lua_setfield(state_, -2, name);
  lua_pop(state_, 1);
}

bool Compile(lua_State* L, std::string_view source, const char* name) {
  if (source.starts_with(LUA_SIGNATURE[0])) Sandbox::Of(L).ReportViolation();
  // Lua recognizes bytecode by its first byte, so a leading space forces Lua to parse text. The
  // source follows in small chunks with a budget check for each, because some sources take
  // quadratic time to parse.
  struct Input {
    std::string_view next;
    std::string_view rest;
  } input{" ", source};
  const auto read = [](lua_State* state, void* data, size_t* size) {
    constexpr size_t kPieceBytes = 256;
    Budget::Of(state).Check(state);
    Input& in = *static_cast<Input*>(data);
    const std::string_view piece = std::exchange(in.next, in.rest.substr(0, kPieceBytes));
    in.rest.remove_prefix(in.next.size());
    *size = piece.size();
    return piece.data();
  };
  return lua_load(L, read, &input, name) == 0;
}

void MakeStrict(lua_State* L) {
  RefuseUnknownNames(L);
  MakeReadOnly(L, 0);
}

bool PushReadOnlyContents(lua_State* L, int index) {
  if (!lua_istable(L, index) || lua_getmetatable(L, index) == 0) return false;
  lua_pushlightuserdata(L, &private_key);
  lua_rawget(L, -2);
  lua_remove(L, -2);
  if (lua_istable(L, -1)) return true;
  lua_pop(L, 1);
  return false;
}

int RaiseReadOnly(lua_State* L, int level) {
  Sandbox::Of(L).ReportViolation();
  luaL_where(L, level);
  lua_pushliteral(L, "Attempt to modify a readonly table");
  lua_concat(L, 2);
  return lua_error(L);
}

}  // namespace vigil::redis::lua
