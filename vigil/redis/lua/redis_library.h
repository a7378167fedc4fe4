// The table `redis` of scripts.
#ifndef VIGIL_REDIS_LUA_REDIS_LIBRARY_H_
#define VIGIL_REDIS_LUA_REDIS_LIBRARY_H_

#include <lua.hpp>

#include "vigil/redis/lua/host.h"

namespace vigil::redis::lua {

// Of the script that is running.
struct RedisContext {
  Host* host = nullptr;
  int protocol = 2;  // redis.setresp
};

// Pushes the table. `context` outlives the state.
void OpenRedis(lua_State* L, RedisContext& context);

}  // namespace vigil::redis::lua

#endif  // VIGIL_REDIS_LUA_REDIS_LIBRARY_H_
