// MULTI, EXEC and WATCH. The Session class queues the commands between MULTI and EXEC.
#include <utility>
#include <vector>

#include "vigil/redis/commands/groups.h"
#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/session/session.h"

namespace vigil::redis {
namespace {

void Multi(Call& call) {
  if (std::exchange(call.session().state().in_multi, true))
    return call.reply.Error("ERR MULTI calls can not be nested");
  call.reply.Ok();
}

void Exec(Call& call) {
  SessionState& state = call.session().state();
  if (!state.in_multi) return call.reply.Error("ERR EXEC without MULTI");
  if (!state.multi_failed) return call.session().Exec(call.reply);
  state.EndMulti();
  call.reply.Error("EXECABORT Transaction discarded because of previous errors.");
}

void Unwatch(Call& call) {
  call.session().state().EndMulti();
  call.reply.Ok();
}

void Discard(Call& call) {
  if (!call.session().state().in_multi) return call.reply.Error("ERR DISCARD without MULTI");
  Unwatch(call);
}

void Watch(Call& call) {
  SessionState& state = call.session().state();
  if (state.in_multi) return call.reply.Error("ERR WATCH inside MULTI is not allowed");
  std::vector<KeyName> keys;
  for (const std::string_view key : call.arguments.subspan(1))
    keys.emplace_back(key, KeyOptions{call.database()});
  const auto watch = [&](Transaction& data) {
    for (const KeyName& key : keys) state.queue.Watch(WatchKey(data, key));
    return absl::OkStatus();
  };
  if (call.Check(call.service().node()->Update(keys, watch, {.read_only = true}))) call.reply.Ok();
}

}  // namespace

void AddTransactionCommands(CommandTable& table) {
  constexpr uint32_t kAll = kNoScript | kLoading | kStale;
  constexpr uint32_t kQuick = kAll | kFast | kAllowBusy;
  table.Add("transaction", {
                               {"discard", 1, kQuick | kNotQueued, Discard},
                               {"exec", 1, kAll | kNotQueued | kSkipSlowLog, Exec},
                               {"multi", 1, kQuick | kNotQueued, Multi},
                               {"unwatch", 1, kQuick, Unwatch},
                               {"watch", -2, kQuick | kNotQueued, Watch, {1, -1, 1}},
                           });
}

}  // namespace vigil::redis
