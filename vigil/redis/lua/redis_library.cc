#include "vigil/redis/lua/redis_library.h"

#include <new>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "vigil/redis/lua/conversions.h"
#include "vigil/redis/lua/openssl_sha1.h"
#include "vigil/redis/lua/sandbox/budget.h"
#include "vigil/redis/lua/sandbox/stack.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis::lua {
namespace {

constexpr int kReplicateAll = 3;
constexpr size_t kMaxLogBytes = 1024;  // as in Redis

RedisContext& ContextOf(lua_State* L) {
  return *static_cast<RedisContext*>(lua_touserdata(L, lua_upvalueindex(1)));
}

int ReturnError(lua_State* L, std::string_view message) {
  PushError(L, Concat({"ERR ", message}));
  return 1;
}

// Returns the Lua arguments as the words of a command. If the arguments are invalid, pushes an
// error and returns an empty vector.
std::vector<std::string_view> CommandOfArguments(lua_State* L) {
  std::vector<std::string_view> command(lua_gettop(L));
  if (command.empty()) {
    ReturnError(L, "Please specify at least one argument for this redis lib call");
  }
  size_t bytes = 0;
  for (int i = 1; std::string_view & word : command) {
    // Convert numbers with FormatDouble, because Lua's own formatting loses digits. Adding 0.0
    // turns -0 into 0.
    if (lua_type(L, i) == LUA_TNUMBER) {
      Push(L, FormatDouble(lua_tonumber(L, i) + 0.0));
      lua_replace(L, i);
    } else if (lua_type(L, i) != LUA_TSTRING) {
      ReturnError(L, "Lua redis lib command arguments must be strings or integers");
      return {};
    }
    word = ToString(L, i++);
    bytes += word.size();
  }
  // Check the arguments' total size against the memory limit, because a script can pass the same
  // large string many times.
  Budget::Of(L).Check(L, bytes);
  return command;
}

// Executes the command and pushes its reply. Returns true if the reply is an error.
bool CallFails(lua_State* L) {
  const std::vector<std::string_view> command = CommandOfArguments(L);
  if (command.empty()) return true;
  const RedisContext& context = ContextOf(L);
  std::string encoded;
  Budget& budget = Budget::Of(L);
  Reply reply(encoded, context.protocol, budget.limit_bytes());
  try {
    context.host->Call(command, reply);
  } catch (const std::bad_alloc&) {
    // End the script. Otherwise Lua would catch the exception, and the script could continue after
    // a partly executed command.
    budget.RaiseOutOfMemory(L);
  }
  // End the script if the reply exceeds the memory limit. Such a reply is truncated, and must not
  // be parsed.
  budget.Check(L, encoded.size());
  lua_settop(L, 0);  // Drop the arguments, which may fill the Lua stack.
  PushReply(L, encoded);
  return encoded.front() == '-';
}

int RedisCall(lua_State* L) { return CallFails(L) ? lua_error(L) : 1; }

int RedisPcall(lua_State* L) {
  CallFails(L);
  return 1;
}

int AclCheckCmd(lua_State* L) {
  const std::vector<std::string_view> command = CommandOfArguments(L);
  if (command.empty()) return lua_error(L);
  const std::optional<bool> may = ContextOf(L).host->MayCall(command);
  Expect(L, may.has_value(), "Invalid command passed to redis.acl_check_cmd()");
  lua_pushboolean(L, *may);
  return 1;
}

int RedisSha1Hex(lua_State* L) {
  Expect(L, lua_gettop(L) == 1, "wrong number of arguments");
  const std::string sha = Sha1Hex(ToString(L, 1));
  Expect(L, !sha.empty(), kNoSha1);
  Push(L, sha);
  return 1;
}

bool HasOneString(lua_State* L) { return lua_gettop(L) == 1 && lua_type(L, 1) == LUA_TSTRING; }

int ErrorReply(lua_State* L) {
  if (!HasOneString(L)) {
    return ReturnError(L, "wrong number or type of arguments");
  }
  const std::string_view text = lua_tostring(L, 1);
  PushError(L, text.substr(text.starts_with('-')));
  return 1;
}

int StatusReply(lua_State* L) {
  if (!HasOneString(L)) {
    return ReturnError(L, "wrong number or type of arguments");
  }
  PushTagged(L, "ok");
  return 1;
}

int RedisLog(lua_State* L) {
  Expect(L, lua_gettop(L) >= 2, "redis.log() requires two arguments or more.");
  Expect(L, lua_isnumber(L, 1), "First argument must be a number (log level).");
  const lua_Integer level = lua_tointeger(L, 1);
  Expect(L, level >= 0 && level <= static_cast<int>(Host::LogLevel::kWarning),
         "Invalid log level.");
  std::string message;
  for (int i = 2; i <= lua_gettop(L) && message.size() < kMaxLogBytes; ++i) {
    if (!lua_isstring(L, i)) continue;
    if (i > 2) message += ' ';
    message += ToString(L, i).substr(0, kMaxLogBytes - message.size());
  }
  ContextOf(L).host->Log(static_cast<Host::LogLevel>(level), message);
  return 0;
}

int SetResp(lua_State* L) {
  Expect(L, lua_gettop(L) == 1, "redis.setresp() requires one argument.");
  const lua_Integer protocol = lua_tointeger(L, 1);
  Expect(L, protocol == 2 || protocol == 3, "RESP version must be 2 or 3.");
  ContextOf(L).protocol = static_cast<int>(protocol);
  return 0;
}

int SetRepl(lua_State* L) {
  Expect(L, lua_gettop(L) == 1, "redis.set_repl() requires one argument.");
  const lua_Integer flags = lua_tointeger(L, 1);
  Expect(L, (flags & ~kReplicateAll) == 0,
         "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
  Expect(L, flags == kReplicateAll,
         "Vigil logs and replicates every write: redis.set_repl() takes only REPL_ALL.");
  return 0;
}

template <bool kResult>
int ReturnBool(lua_State* L) {
  lua_pushboolean(L, kResult);
  return 1;
}

}  // namespace

void OpenRedis(lua_State* L, RedisContext& context) {
  constexpr luaL_Reg kFunctions[] = {
      {"acl_check_cmd", AclCheckCmd},
      {"breakpoint", ReturnBool<false>},
      {"call", RedisCall},
      {"debug", [](lua_State*) { return 0; }},
      {"error_reply", ErrorReply},
      {"log", RedisLog},
      {"pcall", RedisPcall},
      {"replicate_commands", ReturnBool<true>},
      {"set_repl", SetRepl},
      {"setresp", SetResp},
      {"sha1hex", RedisSha1Hex},
      {"status_reply", StatusReply},
  };
  constexpr std::pair<const char*, int> kConstants[] = {
      {"LOG_DEBUG", 0},
      {"LOG_VERBOSE", 1},
      {"LOG_NOTICE", 2},
      {"LOG_WARNING", 3},
      {"REPL_NONE", 0},
      {"REPL_AOF", 1},
      {"REPL_REPLICA", 2},
      {"REPL_SLAVE", 2},
      {"REPL_ALL", kReplicateAll},
      {"REDIS_VERSION_NUM", 0x070400},
  };
  lua_newtable(L);
  for (const auto& [name, function] : kFunctions) {
    lua_pushlightuserdata(L, &context);
    lua_pushcclosure(L, function, 1);
    lua_setfield(L, -2, name);
  }
  for (const auto& [name, value] : kConstants) {
    lua_pushinteger(L, value);
    lua_setfield(L, -2, name);
  }
  lua_pushliteral(L, "7.4.0");
  lua_setfield(L, -2, "REDIS_VERSION");
}

}  // namespace vigil::redis::lua
