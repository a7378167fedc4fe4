// FCALL, FCALL_RO, and FUNCTION LIST, STATS and KILL.
#include <algorithm>
#include <bit>
#include <memory>
#include <optional>
#include <string>

#include "absl/cleanup/cleanup.h"
#include "absl/functional/function_ref.h"
#include "absl/strings/ascii.h"
#include "absl/time/clock.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/record/glob.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/redis/lua/catalog.h"
#include "vigil/redis/lua/commands.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

bool Succeeds(Call& call, const absl::Status& status) {
  return status.ok() || Reject(call, std::string(status.message()));
}

void WriteLibrary(const std::string& name, const lua::Library& library, bool with_code,
                  Reply& reply) {
  reply.Map(with_code ? 4 : 3);
  reply.Field("library_name", name);
  reply.Field("engine", "LUA");
  reply.Bulk("functions");
  reply.Array(library.functions.size());
  for (const lua::Function& function : library.functions) {
    reply.Map(3);
    reply.Field("name", function.name);
    reply.Bulk("description");
    if (function.description) {
      reply.Bulk(*function.description);
    } else {
      reply.Null();
    }
    reply.Bulk("flags");
    reply.Set(std::popcount(function.flags));
    for (const auto& [flag, text] : lua::kScriptFlags) {
      if (function.flags & flag) reply.Status(text);
    }
  }
  if (with_code) reply.Field("library_code", library.source);
}

// The contents of the reply to FUNCTION STATS.
struct FunctionStats {
  size_t libraries = 0;
  size_t functions = 0;
  const Call* running = nullptr;
  std::string_view name = {};  // The name of the running function.
  absl::Time began = {};

  void Write(Reply& reply) const {
    reply.Map(2);
    reply.Bulk("running_script");
    if (running == nullptr) {
      reply.Null();
    } else {
      reply.Map(3);
      reply.Field("name", name);
      reply.Bulk("command");
      reply.Bulks(running->arguments);
      reply.Field("duration_ms", absl::ToInt64Milliseconds(SteadyNow() - began));
    }
    reply.Bulk("engines");
    reply.Map(1);
    reply.Bulk("LUA");
    reply.Map(2);
    reply.Field("libraries_count", static_cast<int64_t>(libraries));
    reply.Field("functions_count", static_cast<int64_t>(functions));
  }
};

// Implements the function commands. Thread-safe. Functions have their own interpreter, because an
// EVAL script can cause its Lua state to be replaced, which would reset the libraries' local
// variables.
class Functions {
 public:
  bool Check(Call& call, const rdb::Libraries& kept, const rdb::Libraries& added) {
    TransactionHost host(call);
    const MutexLock lock(mutex_);
    return Succeeds(call, catalog_.Assume(kept, added, host));
  }

  bool LoadNew(Call& call, const std::string& name, std::string_view source) {
    TransactionHost host(call);
    const MutexLock lock(mutex_);
    if (!catalog_.Refresh(call.data(), host).ok() || catalog_.libraries().contains(name))
      return false;
    if (Succeeds(call, catalog_.Append(call.data(), name, source, host))) call.reply.Bulk(name);
    return true;
  }

  void FCall(Call& call) {
    TransactionHost host(call);
    const MutexLock lock(mutex_);
    if (!Succeeds(call, catalog_.Refresh(call.data(), host))) return;
    const Catalog::Entry* const found = catalog_.Find(call[1]);
    if (found == nullptr) return call.reply.Error("ERR Function not found");
    const auto keys = KeyCountOf(call, "ERR Bad number of keys provided");
    if (!keys) return;
    // A function that calls INFO needs the node's status, which cannot be fetched inside a
    // transaction. AbortToShowNode() aborts the transaction, and the transaction then runs again
    // with a snapshot of the status. If the function may call INFO, abort now, before the function
    // starts. An abort in the middle would run the function twice, and its changes to the library's
    // Lua variables cannot be rolled back.
    const auto is_info = [](std::string_view word) { return Is(word, "info"); };
    if ((found->library->mentions_info || std::ranges::any_of(call.arguments, is_info)) &&
        call.AbortToShowNode())
      return;
    call.ForbidRepeat();
    const lua::Function& function = *found->function;
    Show({catalog_.libraries().size(), catalog_.function_count(), &call, function.name,
          SteadyNow()});
    const absl::Cleanup end = [this] { Show({}); };
    // Thread-safety analysis cannot see that the lambda runs under the lock.
    const auto run = [&](lua::Words names, lua::Words rest) ABSL_NO_THREAD_SAFETY_ANALYSIS {
      return interpreter_.Run(*found->library, function.name, names, rest, host.limits(), host,
                              call.reply);
    };
    host.Run(function.flags, *keys, run);
  }

  void List(Call& call) {
    bool with_code = false;
    std::optional<std::string> pattern;
    for (size_t i = 2; i < call.size(); ++i) {
      if (!with_code && Is(call[i], "withcode")) {
        with_code = true;
      } else if (pattern || !Is(call[i], "libraryname")) {
        return call.reply.Error(Concat({"ERR Unknown argument ", call[i]}));
      } else if (++i == call.size()) {
        return call.reply.Error("ERR library name argument was not given");
      } else {
        pattern = absl::AsciiStrToLower(std::string(call[i]));
      }
    }
    TransactionHost host(call);
    const MutexLock lock(mutex_);
    if (!Succeeds(call, catalog_.Refresh(call.data(), host))) return;
    Catalog::Loaded listed = catalog_.libraries();
    std::erase_if(listed, [&](const auto& each) {
      return pattern &&
             !engine::Glob(*pattern, each.first.size()).Matches(absl::AsciiStrToLower(each.first));
    });
    call.reply.Array(listed.size());
    for (const auto& [name, library] : listed) WriteLibrary(name, *library, with_code, call.reply);
  }

  // FUNCTION STATS is not run inside a transaction, because it must not wait for the running
  // function that it reports.
  void Stats(Call& call) {
    {
      const MutexLock lock(shown_mutex_);
      if (shown_.running != nullptr) return shown_.Write(call.reply);
    }
    FunctionStats idle;
    const auto count = [&](const Catalog& catalog) {
      idle = {catalog.libraries().size(), catalog.function_count()};
    };
    if (Consult(call, count)) idle.Write(call.reply);
  }

  bool OnlyReads(Call& call) {
    uint32_t flags = 0;
    Consult(call, [&](const Catalog& catalog) {
      if (const Catalog::Entry* const found = catalog.Find(call[1])) flags = found->function->flags;
    });
    return (flags & lua::kNoWrites) != 0;
  }

  // Works like SCRIPT KILL. Does not take mutex_, which the running function holds.
  void Kill(Call& call) ABSL_NO_THREAD_SAFETY_ANALYSIS {
    if (interpreter_.Kill()) return call.reply.Ok();
    call.reply.Error("NOTBUSY No scripts in execution right now.");
  }

 private:
  // Refreshes the catalog in a separate transaction, and passes the catalog to `look`. On failure,
  // replies with an error and returns false.
  bool Consult(Call& call, absl::FunctionRef<void(const Catalog&)> look) {
    absl::Status refreshed;
    const auto body = [&](Transaction& data) {
      TransactionHost host(call);
      const MutexLock lock(mutex_);
      refreshed = catalog_.Refresh(data, host);
      if (refreshed.ok()) look(catalog_);
      return absl::OkStatus();
    };
    const auto read = call.service().node()->Update({rdb::kLibrariesKey}, body,
                                                    {.read_only = true, .ack = Ack::kMemory});
    return call.Check(read) && Succeeds(call, refreshed);
  }

  void Show(const FunctionStats& stats) {
    const MutexLock lock(shown_mutex_);
    shown_ = stats;
  }

  // This mutex may be taken inside a transaction, because its holder never waits for a transaction.
  Mutex mutex_;
  lua::Interpreter interpreter_ ABSL_GUARDED_BY(mutex_){
      static_cast<uint32_t>(absl::GetCurrentTimeNanos())};
  Catalog catalog_ ABSL_GUARDED_BY(mutex_){interpreter_};
  Mutex shown_mutex_;
  FunctionStats shown_ ABSL_GUARDED_BY(shown_mutex_);
};

}  // namespace

void AddFunctionCommands(CommandTable& table) {
  const auto functions = std::make_shared<Functions>();
  const auto run = [&](void (Functions::*method)(Call&)) {
    return std::bind_front(method, functions);
  };
  AddLibraryCommands(table, std::bind_front(&Functions::Check, functions),
                     std::bind_front(&Functions::LoadNew, functions));
  constexpr KeySpec kKeys = KeySpec::Counted(2);
  table.Add("scripting",
            {{"fcall", -3, kRunsScript | kMayWrite, run(&Functions::FCall), kKeys,
              /*make_portable=*/nullptr, std::bind_front(&Functions::OnlyReads, functions)},
             {"fcall_ro", -3, kRunsScript | kReadOnly, run(&Functions::FCall), kKeys},
             {"function|kill", 2, kNoScript | kAllowBusy, run(&Functions::Kill)},
             {"function|list", -2, kNoScript | kReadOnly | kAllKeys, run(&Functions::List)},
             {"function|stats", 2, kNoScript | kAllowBusy, run(&Functions::Stats)}});
}

}  // namespace vigil::redis
