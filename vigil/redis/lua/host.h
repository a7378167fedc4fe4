// Host: the interface through which a script uses the server.
#ifndef VIGIL_REDIS_LUA_HOST_H_
#define VIGIL_REDIS_LUA_HOST_H_

#include <optional>
#include <span>
#include <string_view>

#include "vigil/redis/resp/reply.h"

namespace vigil::redis::lua {

using Words = std::span<const std::string_view>;

class Host {
 public:
  enum class LogLevel { kDebug, kVerbose, kNotice, kWarning };

  virtual ~Host() = default;

  // Implements redis.call. Writes exactly one reply. REQUIRES: `command` is not empty.
  virtual void Call(Words command, Reply& reply) = 0;
  // Returns whether the user's ACL allows `command`, or nullopt if there is no such command.
  virtual std::optional<bool> MayCall(Words command) = 0;
  virtual void Log(LogLevel level, std::string_view message) = 0;
};

}  // namespace vigil::redis::lua

#endif  // VIGIL_REDIS_LUA_HOST_H_
