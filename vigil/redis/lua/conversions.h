// Replies as Lua values and Lua values as replies, by the rules of Redis 7.4.
// All functions may raise Lua errors.
#ifndef VIGIL_REDIS_LUA_CONVERSIONS_H_
#define VIGIL_REDIS_LUA_CONVERSIONS_H_

#include <lua.hpp>
#include <string_view>

#include "vigil/redis/resp/reply.h"

namespace vigil::redis::lua {

// REQUIRES: `encoded` is one reply that a Reply has written.
void PushReply(lua_State* L, std::string_view encoded);

// Pushes {err = text}. A text of one word gets the code ERR.
void PushError(lua_State* L, std::string_view text);
// Unless `holds`, it raises `error` as such a table, with the code ERR.
void Expect(lua_State* L, bool holds, std::string_view error);

// Pops a value, and pushes {name = value}.
void PushTagged(lua_State* L, const char* name);

// What Redis keeps of an error: up to a zero byte, without outer line breaks.
std::string_view ErrorText(std::string_view text);

// Writes the value on top of the stack. `script_protocol`, which is that of
// redis.setresp, decides about booleans. The reply counts as memory in use.
void WriteValue(lua_State* L, int script_protocol, Reply& reply);

}  // namespace vigil::redis::lua

#endif  // VIGIL_REDIS_LUA_CONVERSIONS_H_
