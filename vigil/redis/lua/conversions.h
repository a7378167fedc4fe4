// Converts between RESP replies and Lua values, following Redis 7.4. All functions may raise Lua
// errors.
#ifndef VIGIL_REDIS_LUA_CONVERSIONS_H_
#define VIGIL_REDIS_LUA_CONVERSIONS_H_

#include <lua.hpp>
#include <string_view>

#include "vigil/redis/resp/reply.h"

namespace vigil::redis::lua {

// Pushes a reply as a Lua value. REQUIRES: `encoded` is exactly one reply, written by a Reply.
void PushReply(lua_State* L, std::string_view encoded);

// Pushes {err = text}. If `text` is a single word, it is prefixed with the code ERR.
void PushError(lua_State* L, std::string_view text);
// If `holds` is false, raises `error` as an {err = ...} table with the code ERR.
void Expect(lua_State* L, bool holds, std::string_view error);

// Pops a value, and pushes {name = value}.
void PushTagged(lua_State* L, const char* name);

// Trims an error message as Redis does: cuts it at the first zero byte, and strips leading and
// trailing line breaks.
std::string_view ErrorText(std::string_view text);

// Writes the value on top of the stack to `reply`. `script_protocol` is the version set by
// redis.setresp, and determines how booleans are encoded. The reply counts towards the script's
// memory limit.
void WriteValue(lua_State* L, int script_protocol, Reply& reply);

}  // namespace vigil::redis::lua

#endif  // VIGIL_REDIS_LUA_CONVERSIONS_H_
