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
#include "engine/concurrency/mutex.h"
#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/lua/interpreter.h"
#include "vigil/redis/lua/openssl_sha1.h"
#include "vigil/redis/lua/script_cache.h"
#include "vigil/redis/lua/transaction_host.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

using lua::Script;
using lua::ScriptCache;

constexpr size_t kScriptCacheBytes = 64 << 20;
constexpr size_t kShaDigits = 40;
constexpr std::string_view kNoScriptError = "NOSCRIPT No matching script. Please use EVAL.";

// Implements EVAL, EVALSHA and SCRIPT. Thread-safe. One interpreter is enough, because a script
// locks all keys and so only one script runs at a time.
class Scripting {
 public:
  void Eval(Call& call) {
    const std::optional<size_t> keys = KeyCountOf(call);
    if (!keys) return;
    if (const auto script = FindOrCompile(call)) Run(call, *script, *keys);
  }

  void EvalSha(Call& call) {
    if (call[1].size() != kShaDigits) return call.reply.Error(kNoScriptError);
    const std::optional<size_t> keys = KeyCountOf(call);
    if (!keys) return;
    const auto script = FindBySha(call[1]);
    if (script == nullptr) return call.reply.Error(kNoScriptError);
    Run(call, *script, *keys);
  }

  // Prepares a command for forwarding to the master. EVALSHA becomes EVAL with the script's source,
  // because each server has its own script cache.
  bool MakePortable(Call& call, std::vector<std::string>& words) {
    if (!call.command.name.starts_with("evalsha")) return KeyCountOf(call) && FindOrCompile(call);
    const auto script = FindBySha(call[1]);
    if (script == nullptr) return false;
    words[0] = call.command.has(kReadOnly) ? "eval_ro" : "eval";
    words[1] = script->shebang + script->body;
    return true;
  }

  bool OnlyReads(Call& call) const {
    const auto declares = [](const Script& script) {
      return (script.flags.value_or(0) & lua::kNoWrites) != 0;
    };
    if (call.command.name == "evalsha") {
      const auto script = FindBySha(call[1]);
      return script != nullptr && declares(*script);
    }
    const absl::StatusOr<Script> script = Script::Parse(call[1]);
    return script.ok() && declares(*script);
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
    if (call.size() > 3 || (call.size() == 3 && !Is(call[2], "sync") && !Is(call[2], "async"))) {
      return call.reply.Error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
    }
    cache_.Clear();
    call.reply.Ok();
  }

  // Implements SCRIPT KILL. Unlike Redis, it also kills a script that has written, because the
  // writes can be rolled back. Does not take mutex_, which the running script holds.
  // Interpreter::Kill is thread-safe.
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

  // On failure, FindOrCompile() and Compile() reply with the error and return null.
  std::shared_ptr<const Script> FindOrCompile(Call& eval) {
    const auto script = cache_.Find(lua::Sha1Hex(eval[1]));
    return script ? script : Compile(eval, eval[1], ScriptCache::Origin::kEval);
  }
  std::shared_ptr<const Script> Compile(Call& call, std::string_view source,
                                        ScriptCache::Origin origin) {
    absl::StatusOr<Script> parsed = Script::Parse(source);
    absl::Status status = parsed.status();
    if (status.ok()) {
      const lua::Limits limits = TransactionHost(call).limits();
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
    TransactionHost host(call);
    host.Run(script.flags, keys, [&](lua::Words names, lua::Words rest) {
      const lua::Limits limits = host.limits();
      const MutexLock lock(mutex_);
      return interpreter_.Run(script, names, rest, limits, host, call.reply);
    });
  }

  ScriptCache cache_{kScriptCacheBytes};
  // This mutex may be taken inside a transaction, because its holder never waits for a transaction.
  Mutex mutex_;
  lua::Interpreter interpreter_ ABSL_GUARDED_BY(mutex_){
      static_cast<uint32_t>(absl::GetCurrentTimeNanos())};
};

}  // namespace

void AddScriptCommands(CommandTable& table) {
  const auto scripting = std::make_shared<Scripting>();
  const auto portable = std::bind_front(&Scripting::MakePortable, scripting);
  const auto only_reads = std::bind_front(&Scripting::OnlyReads, scripting);
  const auto run = [scripting](void (Scripting::*method)(Call&)) {
    return [scripting, method](Call& call) { (*scripting.*method)(call); };
  };
  constexpr KeySpec kKeys = KeySpec::Counted(2);
  // Flags for the SCRIPT subcommands that use the script cache. With kPure, EXEC runs them inside
  // its transaction, so that a SCRIPT LOAD takes effect before an EVALSHA that follows it. A
  // transaction may be retried, which is safe because these subcommands are idempotent.
  constexpr uint32_t kCache = kNoScript | kPure;
  table.Add(
      "scripting",
      {{"eval", -3, kRunsScript | kMayWrite, run(&Scripting::Eval), kKeys, portable, only_reads},
       {"eval_ro", -3, kRunsScript | kReadOnly, run(&Scripting::Eval), kKeys, portable},
       {"evalsha", -3, kRunsScript | kMayWrite, run(&Scripting::EvalSha), kKeys, portable,
        only_reads},
       {"evalsha_ro", -3, kRunsScript | kReadOnly, run(&Scripting::EvalSha), kKeys, portable},
       {"script|debug", 3, kNoScript, run(&Scripting::Debug)},
       {"script|exists", -3, kCache, run(&Scripting::Exists)},
       {"script|flush", -2, kCache, run(&Scripting::Flush)},
       {"script|kill", 2, kNoScript | kAllowBusy, run(&Scripting::Kill)},
       {"script|load", 3, kCache | kStale, run(&Scripting::Load)}});
}

}  // namespace vigil::redis
