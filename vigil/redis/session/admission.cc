#include "vigil/redis/session/admission.h"

#include <utility>

#include "vigil/redis/dispatch/rights.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis {
namespace {

constexpr std::string_view kProtectedModeError =
    "DENIED Redis is running in protected mode: it has no password, and so "
    "accepts only clients on its own machine. Set a password (requirepass), "
    "or, if no stranger can reach this port, turn protected-mode off.";

void LogDenial(Session& session, LoggedDenial entry) {
  if (entry.context.empty())
    entry.context = session.state().in_multi ? "multi" : "toplevel";
  session.service().statistics().Add(
      entry.reason == "auth"      ? Counter::kDeniedAuth
      : entry.reason == "command" ? Counter::kDeniedCommand
      : entry.reason == "key"     ? Counter::kDeniedKey
                                  : Counter::kDeniedChannel);
  entry.at = session.now();
  session.PublishInfo();
  entry.client = ClientLine(session.mailbox(), session.now());
  entry.client.pop_back();  // the line break
  session.service().users().AddDenial(std::move(entry),
                                      session.options().acl_log_length);
}

std::optional<acl::Denial> CheckAndLog(Session& session,
                                       const RedisCommand& command,
                                       Arguments arguments) {
  const acl::User& user = session.user();
  const auto denial = CheckRights(user, command, arguments);
  if (denial)
    LogDenial(session, {.reason = WordsFor(denial->reason).reason,
                        .object = std::string(denial->object),
                        .user = user.name()});
  return denial;
}

// A write is not among them: a replica refuses or forwards it anyway. Nor is a script,
// whose flags decide.
bool NeedsLinkedReplica(const SessionState& state,
                        const RedisCommand& command) {
  if (command.name == "exec")
    return (state.queue.flags() & (kReadOnly | kAllKeys)) != 0;
  return !command.has(kWrite | kStale);
}

}  // namespace

std::string_view ConnectionRefusal(Session& session) {
  const RedisServerOptions& options = session.options();
  Clients& clients = session.service().clients();
  // Where nobody has to authenticate, a silent client is as good as a new one.
  const bool may_evict = session.needs_auth() || options.tls_port;
  if (clients.size() > options.clients_max &&
      !(may_evict && clients.EvictStranger()))
    return kMaxClientsError;
  if (options.protected_mode && session.user().nopass() &&
      !session.mailbox().peer().is_local)
    return kProtectedModeError;
  return {};
}

std::string CommandRefusal(Session& session, const RedisCommand& command,
                           Arguments arguments) {
  const SessionState& state = session.state();
  if (session.needs_auth() && !command.has(kNoAuth))
    return "NOAUTH Authentication required.";
  if (state.in_multi && command.has(kNoMulti))
    return "ERR Command not allowed inside a transaction";
  if (std::string error = RightsRefusal(session, command, arguments);
      !error.empty())
    return error;
  if (state.in_multi && command.has(kWrite) &&
      !session.options().forward_writes &&
      session.service().node()->role().role != NodeRole::kMaster)
    return std::string(kReadOnlyError);
  if (state.protocol == 2 && state.is_subscriber() && !command.has(kSubscribed))
    return "ERR Can't execute '" + command.name +
           "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET "
           "are allowed in this context";
  if (!session.options().serve_stale_data &&
      NeedsLinkedReplica(state, command) &&
      session.service().IsStale(session.now()))
    return std::string(kMasterDownError);
  return {};
}

std::string RightsRefusal(Session& session, const RedisCommand& command,
                          Arguments arguments) {
  const auto denial = CheckAndLog(session, command, arguments);
  return denial ? "NOPERM " + DenialText(*denial, session.user()) : "";
}

void RecheckQueue(Session& session) {
  for (CommandQueue::Entry& entry : session.state().queue.entries()) {
    const auto denial = CheckAndLog(session, *entry.command, entry.arguments);
    if (!denial) continue;
    entry.refusal =
        Concat({"NOPERM ACLs rules changed between the moment the transaction "
                "was accumulated and the EXEC call. This command is no longer "
                "allowed for the following reason: no permission to ",
                WordsFor(denial->reason).in_exec});
  }
}

void LogScriptDenials(Session& session, const Context::Effects& effects) {
  for (const auto& [reason, object] : effects.denials)
    LogDenial(session,
              {WordsFor(reason).reason, "lua", object, session.user().name()});
}

bool LogIn(Session& session, std::string_view command, std::string_view user,
           std::string_view password) {
  Login login = session.service().users().Find(user);
  login.authenticated = login.user && login.user->Accepts(password);
  if (login.authenticated) {
    session.state().login = login;
  } else {
    LogDenial(session, {.reason = "auth",
                        .object = std::string(command),
                        .user = std::string(user)});
  }
  return login.authenticated;
}

bool RenewLogin(Session& session) {
  SessionState& state = session.state();
  if (!session.service().users().Renew(state.login)) return false;
  for (const ChannelKind topic : {kChannel, kPattern, kShardChannel}) {
    for (const std::string& name : state.subscriptions[topic]) {
      if (!session.user().AllowsChannel(name, topic == kPattern)) return false;
    }
  }
  return true;
}

}  // namespace vigil::redis
