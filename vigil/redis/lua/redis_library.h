// The `redis` table that Lua scripts use: redis.call, redis.log and so on.
#ifndef VIGIL_REDIS_LUA_REDIS_LIBRARY_H_
#define VIGIL_REDIS_LUA_REDIS_LIBRARY_H_

#include <lua.hpp>

#include "vigil/redis/lua/host.h"

namespace vigil::redis::lua {

// The state of the running script.
struct RedisContext {
  Host* host = nullptr;
  int protocol = 2;  // The RESP version, as set by redis.setresp.
};

// Pushes the `redis` table. REQUIRES: `context` outlives the Lua state.
void OpenRedis(lua_State* L, RedisContext& context);

}  // namespace vigil::redis::lua

#endif  // VIGIL_REDIS_LUA_REDIS_LIBRARY_H_
