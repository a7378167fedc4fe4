#include "vigil/redis/session/admission.h"

#include <utility>

#include "vigil/redis/dispatch/rights.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

void LogDenial(ClientConnection& client, LoggedDenial entry) {
  if (entry.context.empty()) entry.context = client.state().in_multi ? "multi" : "toplevel";
  client.service().statistics().Add(entry.reason == "auth"      ? Counter::kDeniedAuth
                                    : entry.reason == "command" ? Counter::kDeniedCommand
                                    : entry.reason == "key"     ? Counter::kDeniedKey
                                                                : Counter::kDeniedChannel);
  entry.at = client.now();
  client.PublishInfo();
  entry.client = ClientLine(client.mailbox(), client.now());
  entry.client.pop_back();  // Removes the trailing line break.
  client.service().users().AddDenial(std::move(entry), client.options().acl_log_length);
}

std::optional<acl::Denial> CheckAndLog(ClientConnection& client, const RedisCommand& command,
                                       Arguments arguments) {
  const acl::User& user = client.user();
  const auto denial = CheckRights(user, command, arguments);
  if (denial)
    LogDenial(client, {.reason = WordsFor(denial->reason).reason,
                       .object = std::string(denial->object),
                       .user = user.name()});
  return denial;
}

// Returns true if a stale replica must refuse `command` under `replica-serve-stale-data no`. Writes
// are exempt, because a replica refuses or forwards them anyway. Scripts are exempt, because a
// script's own flags decide.
bool NeedsLinkedReplica(const SessionState& state, const RedisCommand& command) {
  if (command.name == "exec") return (state.queue.flags() & (kReadOnly | kAllKeys)) != 0;
  return !command.has(kWrite | kStale);
}

bool MayWrite(ClientConnection& client, const RedisCommand& command, Arguments arguments) {
  if (!command.only_reads) return command.has(kWrite | kMayWrite);
  Context context = client.NewContext();
  std::string unused;
  Reply reply(unused, 2);
  Call call(context, command, arguments, reply);
  return !command.only_reads(call);
}

}  // namespace

std::string CommandRefusal(ClientConnection& client, const RedisCommand& command,
                           Arguments arguments) {
  const SessionState& state = client.state();
  if (client.needs_auth() && !command.has(kNoAuth)) return "NOAUTH Authentication required.";
  if (state.in_multi && command.has(kNoMulti))
    return "ERR Command not allowed inside a transaction";
  if (std::string error = RightsRefusal(client, command, arguments); !error.empty()) return error;
  if (state.in_multi && command.has(kWrite) && !client.options().forward_writes &&
      client.service().node()->role().role != NodeRole::kMaster)
    return std::string(kReadOnlyError);
  if (state.protocol == 2 && state.is_subscriber() && !command.has(kSubscribed))
    return "ERR Can't execute '" + command.name +
           "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this "
           "context";
  if (!client.options().serve_stale_data && NeedsLinkedReplica(state, command) &&
      client.service().IsStale(client.now()))
    return std::string(kMasterDownError);
  return {};
}

std::optional<absl::Time> PausedUntil(ClientConnection& client, const RedisCommand& command,
                                      Arguments arguments) {
  const Clients& clients = client.service().clients();
  if (!clients.IsPaused(/*writes=*/true, client.now())) return std::nullopt;
  bool writes = MayWrite(client, command, arguments);
  if (client.state().in_multi && command.name == "exec") {
    for (const CommandQueue::Entry& entry : client.state().queue.entries())
      writes = writes || MayWrite(client, *entry.command, entry.arguments);
  }
  const absl::Time until = clients.PausedUntil(writes);
  return until > client.now() ? std::optional(until) : std::nullopt;
}

std::string RightsRefusal(ClientConnection& client, const RedisCommand& command,
                          Arguments arguments) {
  const auto denial = CheckAndLog(client, command, arguments);
  return denial ? "NOPERM " + DenialText(*denial, client.user()) : "";
}

void RecheckQueue(ClientConnection& client) {
  for (CommandQueue::Entry& entry : client.state().queue.entries()) {
    const auto denial = CheckAndLog(client, *entry.command, entry.arguments);
    if (!denial) continue;
    entry.refusal = Concat(
        {"NOPERM ACLs rules changed between the moment the transaction was accumulated and the "
         "EXEC call. This command is no longer allowed for the following reason: no permission to ",
         WordsFor(denial->reason).in_exec});
  }
}

void LogScriptDenials(ClientConnection& client, const Context::Effects& effects) {
  for (const auto& [reason, object] : effects.denials)
    LogDenial(client, {WordsFor(reason).reason, "lua", object, client.user().name()});
}

bool LogIn(ClientConnection& client, std::string_view command, std::string_view user,
           std::string_view password) {
  Login login = client.service().users().Find(user);
  login.authenticated = login.user && login.user->Accepts(password);
  if (login.authenticated) {
    client.state().login = login;
  } else {
    LogDenial(client,
              {.reason = "auth", .object = std::string(command), .user = std::string(user)});
  }
  return login.authenticated;
}

}  // namespace vigil::redis
