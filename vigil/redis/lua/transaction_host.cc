#include "vigil/redis/lua/transaction_host.h"

#include "engine/base/escaping.h"
#include "vigil/internal/hooks.h"
#include "vigil/redis/dispatch/service.h"

namespace vigil::redis {
namespace {

std::string_view ScriptErrorOf(const Unresolved& why) {
  switch (why.kind) {
    case Unresolved::Kind::kWrongArity:
      return "ERR Wrong number of args calling Redis command from script";
    case Unresolved::Kind::kUnknown:
      return "ERR Unknown Redis command called from script";
    case Unresolved::Kind::kRefused:
      break;
  }
  return why.error;
}

}  // namespace

lua::Limits TransactionHost::limits() const {
  const auto options = eval_.service().options();
  return {.time = options->script_time_limit == absl::ZeroDuration()
                      ? Duration(absl::InfiniteDuration())
                      : options->script_time_limit,
          .memory_bytes = options->max_script_bytes};
}

void TransactionHost::Run(
    std::optional<uint32_t> flags, size_t keys,
    absl::FunctionRef<lua::Interpreter::Writes(lua::Words, lua::Words)> script) {
  if (!Admit(flags)) return;
  const Arguments words = eval_.arguments.subspan(3);
  const size_t begin = eval_.reply.size();
  if (script(words.first(keys), words.subspan(keys)) == lua::Interpreter::Writes::kUndo) {
    const std::string_view line = eval_.reply.Since(begin);  // An error reply: "-...\r\n".
    eval_.Abort(std::string(line.substr(1, line.size() - 3)));
  }
  CountLastError(eval_.reply.Since(begin));
}

bool TransactionHost::Admit(std::optional<uint32_t> flags) {
  const auto has = [&](uint32_t flag) { return flags && (*flags & flag) != 0; };
  if (eval_.stale() && !has(lua::kAllowStale)) return Reject(eval_, kMasterDownError);
  read_only_ = eval_.command.has(kReadOnly) || has(lua::kNoWrites);
  deny_oom_ = !has(lua::kAllowOom) && OverMemoryLimit(eval_.data());
  // A script that declares flags without no-writes counts as a write, and is refused up front if
  // writing is not possible.
  if (!flags || has(lua::kNoWrites)) return true;
  if (read_only_) {
    return Reject(eval_, "ERR Can not execute a script with write flag using *_ro command.");
  }
  if (!eval_.Check(eval_.refusal())) return false;
  return !deny_oom_ || Reject(eval_, kOutOfMemoryError);
}

void TransactionHost::Call(lua::Words words, Reply& reply) {
  const size_t begin = reply.size();
  Dispatch(words, reply);
  const std::string_view written = reply.Since(begin);
  if (!written.starts_with('-')) return;
  CountLastError();
  last_error_ = written.substr(0, written.find('\r'));
}

void TransactionHost::Dispatch(Arguments arguments, Reply& reply) {
  Unresolved why;
  const RedisCommand* command = eval_.service().commands().Resolve(arguments, why);
  if (command == nullptr) return reply.Error(ScriptErrorOf(why));
  if (read_only_ && command->has(kWrite | kMayWrite) && !command->has(kNoScript))
    return reply.Error(kReadOnlyScriptError);
  if (eval_.stale() && !command->has(kStale))
    return reply.Error("ERR Can not execute the command on a stale replica");
  if (deny_oom_ && command->has(kDenyOom)) return reply.Error(kOutOfMemoryError);
  // After the script's first write, stop refusing commands for lack of memory. As in Redis, this
  // keeps a script from being stopped halfway.
  if (command->has(kWrite)) deny_oom_ = false;
  eval_.RunNested(*command, arguments, reply);
}

// Adds last_error_ to the error statistics, unless the script returns that error as its own reply.
// The session already counts the script's reply.
void TransactionHost::CountLastError(std::string_view script_reply) {
  if (!last_error_.empty() && !script_reply.starts_with(last_error_))
    eval_.service().statistics().AddError(last_error_);
}

std::optional<bool> TransactionHost::MayCall(lua::Words words) {
  Unresolved ignored;
  const RedisCommand* const command = eval_.service().commands().Resolve(words, ignored);
  if (command == nullptr) return std::nullopt;
  return eval_.MayRun(*command, words);
}

void TransactionHost::Log(LogLevel level, std::string_view message) {
  if (level < LogLevel::kNotice) return;  // "notice" is Redis' default loglevel.
  eval_.service().Log(level == LogLevel::kWarning ? LogSeverity::kWarning : LogSeverity::kNotice,
                      EscapeControls(message));
}

std::optional<size_t> KeyCountOf(Call& call, std::string_view error) {
  const std::optional<int64_t> count = call.Integer(2, error);
  if (!count) return std::nullopt;
  if (*count > static_cast<int64_t>(call.size() - 3))
    return Refuse(call, "ERR Number of keys can't be greater than number of args");
  if (*count < 0) return Refuse(call, "ERR Number of keys can't be negative");
  return *count;
}

}  // namespace vigil::redis
