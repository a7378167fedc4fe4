#include "vigil/redis/commands/server.h"

#include <memory>

#include "absl/strings/str_cat.h"
#include "vigil/redis/acl/openssl_password.h"
#include "vigil/redis/commands/server_state.h"

namespace vigil::redis {
namespace server {
namespace {

// Fails BGREWRITEAOF. Backup scripts copy the append-only files after that command, so the command
// must not pretend to have written them.
void RefuseToRewrite(Call& call) {
  call.reply.Error(
      "ERR Vigil writes no append-only file. For a copy of the data, use "
      "BGSAVE or vigil-cli backup");
}

void ConfigResetStat(Call& call) {
  call.service().statistics().Reset();
  call.reply.Ok();
}

void SlowLogLength(Call& call) {
  call.reply.Integer(std::ssize(call.service().statistics().slow_log().entries()));
}

void SlowLogReset(Call& call) {
  call.service().statistics().slow_log().Trim(0);
  call.reply.Ok();
}

void AddCommands(CommandTable& table, const std::shared_ptr<State>& state) {
  const auto with = [&](void (*run)(State&, Call&)) {
    return [state, run](Call& call) { run(*state, call); };
  };
  constexpr uint32_t kAlways = kLoading | kStale;
  constexpr uint32_t kOperator = kAdmin | kNoScript;
  table.Add("", {{"info", -1, kAlways | kDangerous | kShowsNode, with(Info)},
                 {"shutdown", -1, kOperator | kAlways | kNoMulti | kAllowBusy, with(Shutdown)}});
  AddAclCommands(table, state);
  if (state->host.sentinel_info) return;
  // clang-format off
  table.Add("", {
      {"config|get", -3, kOperator | kAlways, with(ConfigGet)},
      {"config|set", -4, kOperator | kAlways | kSensitive, with(ConfigSet)},
      {"config|rewrite", 2, kOperator | kAlways, with(ConfigRewrite)},
      {"config|resetstat", 2, kOperator | kAlways, ConfigResetStat},
      {"replicaof", 3, kOperator | kStale, with(ReplicaOf)},
      {"slaveof", 3, kOperator | kStale, with(ReplicaOf)},
      {"failover", -1, kOperator | kStale, with(Failover)},
      {"replconf", -1, kOperator | kAlways | kAllowBusy | kSensitive, with(ReplConf)},
      {"save", 1, kOperator | kNoMulti, with(Save)},
      {"bgsave", -1, kOperator, with(BackgroundSave)},
      {"sync", 1, kOperator | kNoMulti, with(Sync)},
      {"bgrewriteaof", 1, kOperator, RefuseToRewrite},
      {"slowlog|get", -2, kAdmin | kAlways, SlowLogGet},
      {"slowlog|len", 2, kAdmin | kAlways, SlowLogLength},
      {"slowlog|reset", 2, kAdmin | kAlways, SlowLogReset},
      {"latency|latest", 2, kOperator | kAlways, with(LatencyLatest)},
      {"latency|history", 3, kOperator | kAlways, with(LatencyHistory)},
      {"latency|histogram", -2, kOperator | kAlways, LatencyHistogram},
      {"latency|reset", -2, kOperator | kAlways, with(LatencyReset)},
      {"module|list", 2, kOperator, [](Call& call) { call.reply.Array(0); }},
      {"cluster", -2, 0, [](Call& call) { call.reply.Error("ERR This instance has cluster support disabled"); }},
      {"debug", -2, kOperator | kAlways, DebugDigest},
      {"memory|stats", 2, 0, with(MemoryStats)},
      {"memory|usage", -3, kReadOnly, MemoryUsage, {2, 2, 1}}});
  table.Add("admin", {
      {"role", 1, kNoScript | kAlways | kFast | kDangerous, with(Role)},
      {"lastsave", 1, kAlways | kFast | kDangerous, with(LastSave)}});
  // clang-format on
  table.Add("connection", {{"wait", 3, kBlocking, Wait}, {"waitaof", 4, kBlocking, WaitAof}});
}

}  // namespace

void ReplyWith(const absl::Status& status, Reply& reply) {
  if (status.ok()) return reply.Ok();
  reply.Error(absl::StrCat("ERR ", status.message()));
}

}  // namespace server

SaveSchedule AddServerCommands(CommandTable& table, ServerHost host) {
  if (host.run_id.empty()) host.run_id = NewRunId();
  const auto state = std::make_shared<server::State>(std::move(host));
  server::AddCommands(table, state);
  return {[state](Service& service) { server::SaveIfDue(*state, service); },
          [state](const NodeStatus& status, const std::string& on_signal) {
            return server::DecideExitSave(*state, status, on_signal);
          }};
}

std::string NewRunId() { return acl::NewPassword(40); }

}  // namespace vigil::redis
