#include "vigil/internal/rpc/removed_commands.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"

namespace vigil::admin {

bool SetsOnlyTimeouts(const SetOptionsRequest& request) {
  return std::ranges::all_of(request.options, [](const auto& each) {
    return each.first == "down_after" || each.first == "failover_timeout";
  });
}

absl::Status RemovedCommands::Check(const Request& request) const {
  if (const auto* const set = std::get_if<SetOptionsRequest>(&request))
    return SetsOnlyTimeouts(*set) ? absl::OkStatus() : NeedOneOf({"CONFIG"});
  if (std::holds_alternative<StatusRequest>(request)) return NeedOneOf({"INFO"});
  if (std::holds_alternative<GetRequest>(request)) return NeedOneOf({"GET"});
  if (std::holds_alternative<ScanRequest>(request)) return NeedOneOf({"SCAN"});
  if (std::holds_alternative<BackupRequest>(request)) return NeedOneOf({"BGSAVE", "SAVE"});
  // SENTINEL FAILOVER makes this call, too. In Redis it needs only REPLICAOF or SLAVEOF.
  if (std::holds_alternative<FailoverRequest>(request))
    return NeedOneOf({"FAILOVER", "REPLICAOF", "SLAVEOF"});
  if (std::holds_alternative<ChangeMembersRequest>(request) ||
      std::holds_alternative<RecoverRequest>(request))
    return NeedOneOf({"REPLICAOF", "SLAVEOF"});
  return absl::OkStatus();
}

void RemovedCommands::Redact(Reply& reply) const {
  auto* const shown = std::get_if<GetOptionsReply>(&reply);
  if (shown == nullptr || !server_.IsRemoved("CONFIG")) return;
  std::erase_if(shown->options, [](const auto& each) {
    return each.first != "databases" && each.first != "max_key_bytes" &&
           each.first != "max_value_bytes";
  });
}

void RemovedCommands::Serve(const ForwardBatch& batch, Respond respond) {
  // Another server has already applied its own command table to the writes that it forwards.
  if (!batch.from_client) return next_.Serve(batch, std::move(respond));
  ForwardBatch allowed = batch;
  allowed.requests.clear();
  ForwardAnswer refused;
  for (const ForwardRequest& request : batch.requests) {
    if (const absl::Status status = CheckWrite(*request.command); status.ok()) {
      allowed.requests.push_back(request);
    } else {
      refused.replies.push_back(
          {.call = request.call, .kind = ForwardReply::Kind::kRefused, .status = status});
    }
  }
  if (!refused.replies.empty()) respond(std::move(refused));
  next_.Serve(allowed, std::move(respond));
}

absl::Status RemovedCommands::CheckWrite(const Command& command) const {
  if (!command.names_rule() || command.rule != internal::kBatchRule) return CheckOperation(command);
  for (internal::TupleReader batch(command.value); !batch.done();) {
    if (absl::Status s = CheckOperation(batch.Read<Command>()); !s.ok()) return s;
  }
  return absl::OkStatus();
}

absl::Status RemovedCommands::CheckOperation(const Command& command) const {
  if (!command.names_rule()) return absl::OkStatus();
  if (command.rule == "queue.redrive") return NeedOneOf({"QUEUE.REDRIVE"});
  // One rule serves all three commands, so the removal of any of them removes it. A guard ends in them.
  if (command.rule == "cache.invalidate" || command.rule == "cache.guard") {
    absl::Status status;
    for (const char* name : {"CACHE.INVALIDATE", "CACHE.INVALIDATETAG", "CACHE.CLEAR"})
      status.Update(NeedOneOf({name}));
    return status;
  }
  if (command.rule == "string.set") return NeedOneOf({"SET"});
  // A deletion of no keys only waits for earlier writes, as at the end of an import.
  if (command.rule == "key.delete" ||
      (command.rule == "key.delete_many" && !command.more_keys.empty()))
    return NeedOneOf({"DEL"});
  if (command.rule == "database.swap") return NeedOneOf({"SWAPDB"});
  if (command.rule == "database.flush")
    return NeedOneOf({internal::TupleReader(command.arguments).Bool() ? "FLUSHALL" : "FLUSHDB"});
  return absl::OkStatus();
}

absl::Status RemovedCommands::NeedOneOf(std::initializer_list<std::string_view> commands) const {
  if (!std::ranges::all_of(commands,
                           [&](std::string_view each) { return server_.IsRemoved(each); }))
    return absl::OkStatus();
  return absl::PermissionDeniedError(absl::StrCat(
      "rename-command has taken ", std::string(*commands.begin()),
      " from the clients of this server; nothing was changed. With a group-secret, the server "
      "would accept this call from the secret's holders"));
}

}  // namespace vigil::admin
