// Interpreter: runs scripts and functions, one at a time. It reaches the server only through a
// Host.
//
// The interpreter reuses its Sandbox, including the compiled scripts, while the sandbox is small
// and unmodified. Otherwise the next script gets a new sandbox, and each library is reloaded before
// one of its functions runs.
//
// Thread-safety: thread-compatible, except that Kill() is thread-safe.
#ifndef VIGIL_REDIS_LUA_INTERPRETER_H_
#define VIGIL_REDIS_LUA_INTERPRETER_H_

#include <cstdint>
#include <memory>
#include <random>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "vigil/redis/lua/host.h"
#include "vigil/redis/lua/library.h"
#include "vigil/redis/lua/redis_library.h"
#include "vigil/redis/lua/sandbox/limits.h"
#include "vigil/redis/lua/sandbox/sandbox.h"
#include "vigil/redis/lua/script.h"
#include "vigil/redis/resp/reply.h"

namespace vigil::redis::lua {

class Interpreter {
 public:
  // Says what the caller must do with a script's writes. As in Redis, the writes are kept after an
  // ordinary error. They are undone if a limit or a sandbox violation ended the script.
  enum class Writes { kKeep, kUndo };

  // `seed` is for math.random.
  explicit Interpreter(uint32_t seed) : seeds_(seed) {}

  // Compiles the script. An error's message is the text of the reply to the client.
  absl::Status Load(const Script& script, const Limits& limits);

  // Runs the script, and writes exactly one reply.
  [[nodiscard]] Writes Run(const Script& script, Words keys, Words arguments, const Limits& limits,
                           Host& host, Reply& reply);

  // Runs the library's top-level code, and sets library.functions. An error's message is the text
  // of the reply. Returns kAborted if the code exceeded a limit or was killed.
  absl::Status Load(const std::string& name, Library& library, const Limits& limits, Host& host);
  [[nodiscard]] Writes Run(const Library& library, const std::string& function, Words keys,
                           Words arguments, const Limits& limits, Host& host, Reply& reply);

  // Kills the running script, and returns false if there is none. May be called on any thread.
  bool Kill() { return kill_switch_.Kill(); }

 private:
  using Body = absl::FunctionRef<absl::Status(lua_State*)>;

  // Calls the Lua function that `push` puts on the stack, with the arguments that follow the
  // function.
  Writes Call(const std::string& name, const Limits& limits, Host& host, Reply& reply, Body push);
  // Runs `body` in the sandbox. Returns kAborted if `body` exceeded a limit or was killed.
  absl::Status InSandbox(const std::string& name, const Limits& limits, Body body);

  KillSwitch kill_switch_;
  RedisContext context_;
  std::mt19937 seeds_;
  std::unique_ptr<Sandbox> sandbox_;
};

}  // namespace vigil::redis::lua

#endif  // VIGIL_REDIS_LUA_INTERPRETER_H_
