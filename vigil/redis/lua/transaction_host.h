// TransactionHost: runs a script, and its commands, in the transaction of its EVAL or FCALL.
#ifndef VIGIL_REDIS_LUA_TRANSACTION_HOST_H_
#define VIGIL_REDIS_LUA_TRANSACTION_HOST_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/lua/interpreter.h"

namespace vigil::redis {

class TransactionHost final : public lua::Host {
 public:
  explicit TransactionHost(redis::Call& eval) : eval_(eval), database_(eval.database()) {}
  ~TransactionHost() override { eval_.Select(database_); }

  lua::Limits limits() const;

  // Calls `script` with the keys and the remaining arguments. Replies with an error instead if a
  // script with these `flags` may not run now. `flags` is nullopt for a script without a shebang.
  void Run(std::optional<uint32_t> flags, size_t keys,
           absl::FunctionRef<lua::Interpreter::Writes(lua::Words, lua::Words)> script);

  void Call(lua::Words words, Reply& reply) override;
  std::optional<bool> MayCall(lua::Words words) override;
  void Log(LogLevel level, std::string_view message) override;

 private:
  bool Admit(std::optional<uint32_t> flags);
  void Dispatch(Arguments arguments, Reply& reply);
  void CountLastError(std::string_view script_reply = {});

  redis::Call& eval_;
  const int database_;
  bool read_only_ = true;
  bool deny_oom_ = false;
  std::string last_error_;  // The last command error, not yet added to the statistics.
};

// Parses the numkeys argument of EVAL or FCALL. On failure, replies with an error and returns
// nullopt.
std::optional<size_t> KeyCountOf(Call& call, std::string_view error = kNotAnIntegerError);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_LUA_TRANSACTION_HOST_H_
