#include "vigil/redis/lua/commands.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/time/clock.h"
#include "engine/base/mutex.h"
#include "vigil/internal/hooks.h"
#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/redis/lua/interpreter.h"
#include "vigil/redis/lua/openssl_sha1.h"
#include "vigil/redis/lua/script_cache.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

using lua::Script;
using lua::ScriptCache;

constexpr size_t kScriptCacheBytes = 64 << 20;
constexpr size_t kShaDigits = 40;
constexpr std::string_view kNoScriptError =
    "NOSCRIPT No matching script. Please use EVAL.";

// Runs the commands of a script in the transaction of its EVAL.
class TransactionHost final : public lua::Host {
 public:
  TransactionHost(redis::Call& eval, bool read_only, bool deny_oom)
      : eval_(eval),
        read_only_(read_only),
        database_(eval.database()),
        deny_oom_(deny_oom) {}
  ~TransactionHost() override { eval_.Select(database_); }

  void Call(lua::Words words, Reply& reply) override {
    const size_t begin = reply.size();
    Dispatch({words.data(), words.size()}, reply);
    const std::string_view written = reply.Since(begin);
    if (!written.starts_with('-')) return;
    CountLastError();
    last_error_ = written.substr(0, written.find('\r'));
  }

  // Unless the script passes it on as its own reply, which the session counts.
  void CountLastError(std::string_view script_reply = {}) {
    if (!last_error_.empty() && !script_reply.starts_with(last_error_))
      eval_.service().statistics().AddError(last_error_);
  }

  std::optional<bool> MayCall(lua::Words words) override {
    std::string ignored;
    const RedisCommand* const command = table().Resolve(words, ignored);
    if (command == nullptr) return std::nullopt;
    return eval_.MayRun(*command, words);
  }

  void Log(LogLevel level, std::string_view message) override {
    if (level < LogLevel::kNotice) return;  // Redis' default loglevel
    eval_.service().Log(level == LogLevel::kWarning ? LogSeverity::kWarning
                                                    : LogSeverity::kNotice,
                        message);
  }

 private:
  const CommandTable& table() const { return eval_.service().commands(); }

  void Dispatch(Arguments arguments, Reply& reply) {
    std::string error;
    const RedisCommand* command = table().Resolve(arguments, error);
    if (command == nullptr) return reply.Error(InScriptWords(error));
    if (read_only_ && command->has(kWrite | kMayWrite) &&
        !command->has(kNoScript)) {
      return reply.Error(
          "ERR Write commands are not allowed from read-only scripts.");
    }
    if (deny_oom_ && command->has(kDenyOom))
      return reply.Error(kOutOfMemoryError);
    // As in Redis, a script that has begun to write is not stopped halfway.
    if (command->has(kWrite)) deny_oom_ = false;
    eval_.RunNested(*command, arguments, reply);
  }

  // An error that says why a command of Redis is missing stays as it is.
  static std::string_view InScriptWords(std::string_view error) {
    if (error.starts_with("ERR wrong number")) {
      return "ERR Wrong number of args calling Redis command from script";
    }
    if (error.starts_with("ERR unknown")) {
      return "ERR Unknown Redis command called from script";
    }
    return error;
  }

  redis::Call& eval_;
  const bool read_only_;
  const int database_;
  bool deny_oom_;
  std::string last_error_;  // not counted yet
};

lua::Limits LimitsOf(const Call& call) {
  const auto options = call.service().options();
  return {.time = options->script_time_limit == absl::ZeroDuration()
                      ? Duration(absl::InfiniteDuration())
                      : options->script_time_limit,
          .memory_bytes = options->script_bytes_max};
}

std::optional<size_t> KeyCountOfEval(Call& call) {
  const std::optional<int64_t> count = call.Integer(2);
  if (!count) return std::nullopt;
  if (*count > static_cast<int64_t>(call.size() - 3))
    return Refuse(call,
                  "ERR Number of keys can't be greater than number of args");
  if (*count < 0) return Refuse(call, "ERR Number of keys can't be negative");
  return *count;
}

// Thread-safe. One interpreter is enough, since a script locks all keys.
class Scripting {
 public:
  void Eval(Call& call) {
    const std::optional<size_t> keys = KeyCountOfEval(call);
    if (!keys) return;
    if (const auto script = FindOrCompile(call)) Run(call, *script, *keys);
  }

  void EvalSha(Call& call) {
    if (call[1].size() != kShaDigits) return call.reply.Error(kNoScriptError);
    const std::optional<size_t> keys = KeyCountOfEval(call);
    if (!keys) return;
    const auto script = FindBySha(call[1]);
    if (script == nullptr) return call.reply.Error(kNoScriptError);
    Run(call, *script, *keys);
  }

  // Each port has its own cache, so the master gets the source.
  bool MakePortable(Call& call, std::vector<std::string>& words) {
    if (!call.command.name.starts_with("evalsha"))
      return KeyCountOfEval(call) && FindOrCompile(call);
    const auto script = FindBySha(call[1]);
    if (script == nullptr) return false;
    words[0] = call.command.has(kReadOnly) ? "eval_ro" : "eval";
    words[1] = script->shebang + script->body;
    return true;
  }

  void Load(Call& call) {
    const auto script = Compile(call, call[2], ScriptCache::Origin::kLoad);
    if (script != nullptr) call.reply.Bulk(script->sha);
  }

  void Exists(Call& call) {
    call.reply.Array(call.size() - 2);
    for (size_t i = 2; i < call.size(); ++i) {
      call.reply.Integer(FindBySha(call[i]) != nullptr);
    }
  }

  void Flush(Call& call) {
    if (call.size() > 3 ||
        (call.size() == 3 && !Is(call[2], "sync") && !Is(call[2], "async"))) {
      return call.reply.Error(
          "ERR SCRIPT FLUSH only support SYNC|ASYNC option");
    }
    cache_.Clear();
    call.reply.Ok();
  }

  // Also a script that has written: unlike in Redis, it can be undone.
  // Without the lock, which that script holds: Interpreter::Kill is thread-safe.
  void Kill(Call& call) ABSL_NO_THREAD_SAFETY_ANALYSIS {
    if (interpreter_.Kill()) return call.reply.Ok();
    call.reply.Error("NOTBUSY No scripts in execution right now.");
  }

  void Debug(Call& call) {
    if (Is(call[2], "no")) return call.reply.Ok();
    call.reply.Error(Is(call[2], "yes") || Is(call[2], "sync")
                         ? "ERR Vigil has no debugger for scripts"
                         : "ERR Use SCRIPT DEBUG YES/SYNC/NO");
  }

 private:
  std::shared_ptr<const Script> FindBySha(std::string_view digits) const {
    std::string sha(digits.substr(0, kShaDigits + 1));
    absl::AsciiStrToLower(&sha);
    return cache_.Find(sha);
  }

  // These two reply with the error if they return null.
  std::shared_ptr<const Script> FindOrCompile(Call& eval) {
    const auto script = cache_.Find(lua::Sha1Hex(eval[1]));
    return script ? script : Compile(eval, eval[1], ScriptCache::Origin::kEval);
  }
  std::shared_ptr<const Script> Compile(Call& call, std::string_view source,
                                        ScriptCache::Origin origin) {
    absl::StatusOr<Script> parsed = Script::Parse(source);
    absl::Status status = parsed.status();
    if (status.ok()) {
      const lua::Limits limits = LimitsOf(call);
      const MutexLock lock(mutex_);
      status = interpreter_.Load(*parsed, limits);
    }
    if (!status.ok()) {
      call.reply.Error(std::string(status.message()));
      return nullptr;
    }
    auto script = std::make_shared<const Script>(*std::move(parsed));
    cache_.Add(script, origin);
    return script;
  }

  void Run(Call& call, const Script& script, size_t keys) {
    const bool read_only = call.command.has(kReadOnly);
    const bool deny_oom = !script.allow_oom && OverMemoryLimit(call.data());
    // A shebang declares what the script does, so it is refused as a whole.
    if (script.has_shebang && !script.no_writes) {
      if (read_only) {
        return call.reply.Error(
            "ERR Can not execute a script with write flag using *_ro command.");
      }
      if (!call.Check(call.refusal())) return;
      if (deny_oom) return call.reply.Error(kOutOfMemoryError);
    }
    TransactionHost host(call, read_only || script.no_writes, deny_oom);
    const lua::Words words(call.arguments.data() + 3, call.size() - 3);
    const lua::Limits limits = LimitsOf(call);
    const size_t begin = call.reply.size();
    const MutexLock lock(mutex_);
    if (interpreter_.Run(script, words.first(keys), words.subspan(keys), limits,
                         host, call.reply) == lua::Interpreter::Writes::kUndo) {
      const std::string_view line = call.reply.Since(begin);  // "-...\r\n"
      call.Abort(std::string(line.substr(1, line.size() - 3)));
    }
    host.CountLastError(call.reply.Since(begin));
  }

  ScriptCache cache_{kScriptCacheBytes};
  // Its holder never waits for a transaction, so it may be taken within one.
  Mutex mutex_;
  lua::Interpreter interpreter_ ABSL_GUARDED_BY(mutex_){
      static_cast<uint32_t>(absl::GetCurrentTimeNanos())};
};

}  // namespace

void AddScriptCommands(CommandTable& table) {
  const auto scripting = std::make_shared<Scripting>();
  const auto portable = std::bind_front(&Scripting::MakePortable, scripting);
  const auto run = [scripting](void (Scripting::*method)(Call&)) {
    return [scripting, method](Call& call) { (*scripting.*method)(call); };
  };
  constexpr uint32_t kEval =
      kAllKeys | kNoScript | kStale | kSkipMonitor | kNoMandatoryKeys;
  constexpr KeySpec kKeys = KeySpec::Counted(2);
  // In EXEC these keep their order with EVALSHA. Running again does no harm.
  constexpr uint32_t kCache = kNoScript | kPure;
  table.Add(
      "scripting",
      {{"eval", -3, kEval | kMayWrite, run(&Scripting::Eval), kKeys, portable},
       {"eval_ro", -3, kEval | kReadOnly, run(&Scripting::Eval), kKeys,
        portable},
       {"evalsha", -3, kEval | kMayWrite, run(&Scripting::EvalSha), kKeys,
        portable},
       {"evalsha_ro", -3, kEval | kReadOnly, run(&Scripting::EvalSha), kKeys,
        portable},
       {"script|debug", 3, kNoScript, run(&Scripting::Debug)},
       {"script|exists", -3, kCache, run(&Scripting::Exists)},
       {"script|flush", -2, kCache, run(&Scripting::Flush)},
       {"script|kill", 2, kNoScript | kAllowBusy, run(&Scripting::Kill)},
       {"script|load", 3, kCache | kStale, run(&Scripting::Load)}});
}

}  // namespace vigil::redis
