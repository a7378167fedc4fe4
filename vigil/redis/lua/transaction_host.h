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

  // Calls `script` with the keys and the other arguments, unless its `flags` forbid that now.
  // nullopt: it declares none, not even by a bare shebang.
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
  std::string last_error_;  // not counted yet
};

// Argument 2 of EVAL or FCALL. Replies with the error if it returns nullopt.
std::optional<size_t> KeyCountOf(Call& call, std::string_view error = kNotAnIntegerError);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_LUA_TRANSACTION_HOST_H_
