// Interpreter: runs scripts and functions, one at a time, and knows no server but a Host.
//
// It keeps its Sandbox, with the compiled scripts, for as long as that is small
// and unchanged. Otherwise the next script gets a new one, and a library runs again
// before its next function does.
//
// Thread-safety: thread-compatible, but for Kill().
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
  // What is to become of a script's writes. As in Redis they stay after an
  // ordinary error; but not if a limit or the sandbox has ended the script.
  enum class Writes { kKeep, kUndo };

  // `seed` is for math.random.
  explicit Interpreter(uint32_t seed) : seeds_(seed) {}

  // Compiles the script. The message of an error is the reply.
  absl::Status Load(const Script& script, const Limits& limits);

  // Writes exactly one reply.
  [[nodiscard]] Writes Run(const Script& script, Words keys, Words arguments, const Limits& limits,
                           Host& host, Reply& reply);

  // Runs the library, and sets its functions. Errors: as above; kAborted after an overrun.
  absl::Status Load(const std::string& name, Library& library, const Limits& limits, Host& host);
  [[nodiscard]] Writes Run(const Library& library, const std::string& function, Words keys,
                           Words arguments, const Limits& limits, Host& host, Reply& reply);

  // Ends the script that is running, if there is one. From any thread.
  bool Kill() { return kill_switch_.Kill(); }

 private:
  using Body = absl::FunctionRef<absl::Status(lua_State*)>;

  // Calls what `push` has put on the stack: a function, and its arguments.
  Writes Call(const std::string& name, const Limits& limits, Host& host, Reply& reply, Body push);
  // kAborted: there was an overrun.
  absl::Status InSandbox(const std::string& name, const Limits& limits, Body body);

  KillSwitch kill_switch_;
  RedisContext context_;
  std::mt19937 seeds_;
  std::unique_ptr<Sandbox> sandbox_;
};

}  // namespace vigil::redis::lua

#endif  // VIGIL_REDIS_LUA_INTERPRETER_H_
