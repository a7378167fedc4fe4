// The commands of Redis' "connection" group, including CLIENT.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "vigil/internal/option_text.h"
#include "vigil/redis/commands/groups.h"
#include "vigil/redis/dispatch/call.h"
#include "vigil/redis/resp/text.h"
#include "vigil/redis/session/admission.h"
#include "vigil/redis/session/session.h"

namespace vigil::redis {
namespace {

// Logs the client in as `user`. On failure, replies with an error and returns false.
bool Authenticate(Call& call, std::string_view user, std::string_view guess) {
  if (LogIn(call.session().client(), call[0], user, guess)) return true;
  return Reject(call, "WRONGPASS invalid username-password pair or user is disabled.");
}

void Auth(Call& call) {
  if (call.size() > 3) return call.reply.Error(kSyntaxError);
  if (call.size() == 2 && call.service().users().Anonymous().user->nopass()) {
    return call.reply.Error(
        "ERR AUTH <password> called without any password configured for the "
        "default user. Are you sure your configuration is correct?");
  }
  if (Authenticate(call, call.size() == 3 ? call[1] : "default", call.arguments.back()))
    call.reply.Ok();
}

// Returns true if CLIENT LIST can display `text`. Otherwise replies with an error.
bool CheckClientText(Call& call, std::string_view what, std::string_view text) {
  return std::ranges::all_of(text, [](char c) { return c >= '!' && c <= '~'; }) ||
         Reject(call,
                Concat({"ERR ", what, " cannot contain spaces, newlines or special characters."}));
}

void ReplyHello(Call& call) {
  Reply& reply = call.reply;
  const Node* const node = call.service().node();
  reply.Map(node ? 7 : 6);
  reply.Field("server", "redis");
  reply.Field("version", kRedisVersion);
  reply.Field("proto", reply.protocol());
  reply.Field("id", call.session().mailbox().id());
  reply.Field("mode", node || call.service().cache_node() ? "standalone" : "sentinel");
  if (node) reply.Field("role", node->role().role == NodeRole::kMaster ? "master" : "replica");
  reply.Bulk("modules");
  reply.Array(0);
}

void Hello(Call& call) {
  Session& session = call.session();
  std::optional<int64_t> protocol = session.state().protocol;
  if (call.size() > 1)
    protocol = call.Integer(1, "ERR Protocol version is not an integer or out of range");
  if (!protocol) return;
  if (*protocol != 2 && *protocol != 3)
    return call.reply.Error("NOPROTO unsupported protocol version");
  size_t auth_at = 0, name_at = 0;
  for (size_t i = 2; i < call.size(); ++i) {
    if (Is(call[i], "auth") && i + 2 < call.size()) {
      auth_at = (i += 2) - 1;
    } else if (Is(call[i], "setname") && i + 1 < call.size()) {
      name_at = ++i;
      if (!CheckClientText(call, "Client names", call[i])) return;
    } else {
      return call.reply.Error(Concat({"ERR Syntax error in HELLO option '", call[i], "'"}));
    }
  }
  if (auth_at != 0 && !Authenticate(call, call[auth_at], call[auth_at + 1])) return;
  if (session.client().needs_auth()) {
    return call.reply.Error(
        "NOAUTH HELLO must be called with the client already authenticated, "
        "otherwise the HELLO AUTH <user> <pass> option can be used to "
        "authenticate the client and select the RESP protocol version at the "
        "same time");
  }
  if (name_at != 0) session.state().name = call[name_at];
  session.state().protocol = static_cast<int>(*protocol);
  // Publish the new protocol version to the client's mailbox, which encodes pushed messages for
  // that version. Then flush the messages that were encoded for the old version.
  session.client().PublishInfo();
  session.FlushPushed();
  call.reply.set_protocol(session.state().protocol);
  ReplyHello(call);
}

void Ping(Call& call) {
  if (call.size() > 2) return call.reply.Error(WrongArityError("ping"));
  if (call.reply.protocol() == 2 && call.from_subscriber())
    return call.reply.Bulks({"pong", call.size() == 2 ? call[1] : ""});
  if (call.size() == 2) {
    call.reply.Bulk(call[1]);
  } else {
    call.reply.Status("PONG");
  }
}

void Echo(Call& call) { call.reply.Bulk(call[1]); }

void Quit(Call& call) {
  call.reply.Ok();
  call.session().client().CloseAfterReply();
}

void Reset(Call& call) {
  call.session().client().Reset();
  call.session().FlushPushed();
  call.session().client().PublishInfo();
  call.reply.Status("RESET");
}

// --- CLIENT

// Returns true if `type` is a known client type. Otherwise replies with an error.
bool CheckClientType(Call& call, std::string_view type) {
  for (const auto* known : {"normal", "pubsub", "master", "replica", "slave"}) {
    if (Is(type, known)) return true;
  }
  return Reject(call, Concat({"ERR Unknown client type '", type, "'"}));
}

bool HasType(const Mailbox& client, std::string_view type) {
  return Is(type, client.info().is_subscriber() ? "pubsub" : "normal");
}

void ClientList(Call& call) {
  call.session().client().PublishInfo();
  auto clients = call.service().clients().List();
  if (call.size() == 4 && Is(call[2], "type")) {
    if (!CheckClientType(call, call[3])) return;
    std::erase_if(clients, [&](auto& each) { return !HasType(*each, call[3]); });
  } else if (call.size() > 3 && Is(call[2], "id")) {
    clients.clear();
    for (size_t i = 3; i < call.size(); ++i) {
      const auto id = call.Integer(i, "ERR Invalid client ID");
      if (!id) return;
      if (auto client = call.service().clients().Find(*id)) clients.push_back(client);
    }
  } else if (call.size() != 2) {
    return call.reply.Error(kSyntaxError);
  }
  std::string lines;
  for (const auto& client : clients) lines += ClientLine(*client, call.session().now());
  call.reply.Verbatim(lines);
}

void ClientInfoCommand(Call& call) {
  call.session().client().PublishInfo();
  call.reply.Verbatim(ClientLine(call.session().mailbox(), call.session().now()));
}

// Removes from `all` the clients that do not match the filter at argument `i`. If the filter is
// invalid, replies with an error and returns false.
bool FilterClients(Call& call, size_t i, std::vector<std::shared_ptr<Mailbox>>& all) {
  const std::string_view filter = call[i], value = call[i + 1];
  const auto keep = [&all](auto selected) {
    std::erase_if(all, [&](const auto& client) { return !selected(*client); });
    return true;
  };
  if (Is(filter, "addr"))
    return keep([&](Mailbox& client) { return client.peer().address == value; });
  if (Is(filter, "laddr"))
    return keep([&](Mailbox& client) { return client.peer().local_address == value; });
  if (Is(filter, "type")) {
    return CheckClientType(call, value) &&
           keep([&](Mailbox& client) { return HasType(client, value); });
  }
  if (Is(filter, "maxage")) {
    const auto age = call.Integer(i + 1, "ERR maxage is not an integer or out of range");
    if (!age) return false;
    if (*age <= 0) return Reject(call, "ERR maxage should be greater than 0");
    const absl::Time latest = call.session().now() - absl::Seconds(*age);
    return keep([&](Mailbox& client) { return client.info().connected_at <= latest; });
  }
  if (const int64_t id = ParseInteger(value).value_or(0); Is(filter, "id") && id > 0)
    return keep([id](Mailbox& client) { return std::cmp_equal(client.id(), id); });
  if (Is(filter, "user") && call.service().users().Find(value).user)
    return keep([&](Mailbox& client) { return client.info().user == value; });
  return Reject(call, Is(filter, "id")     ? "ERR client-id should be greater than 0"
                      : Is(filter, "user") ? Concat({"ERR No such user '", value, "'"})
                                           : std::string(kSyntaxError));
}

void ClientKill(Call& call) {
  call.session().client().PublishInfo();
  auto clients = call.service().clients().List();
  const bool by_address = call.size() == 3;
  bool skip_me = !by_address;
  if (by_address) {
    std::erase_if(clients, [&](auto& each) { return each->peer().address != call[2]; });
    if (clients.empty()) return call.reply.Error("ERR No such client");
  }
  for (size_t i = 2; !by_address && i < call.size(); i += 2) {
    if (i + 1 == call.size()) return call.reply.Error(kSyntaxError);
    if (Is(call[i], "skipme") && (Is(call[i + 1], "yes") || Is(call[i + 1], "no"))) {
      skip_me = Is(call[i + 1], "yes");
    } else if (!FilterClients(call, i, clients)) {
      return;
    }
  }
  int64_t killed = 0;
  for (const auto& client : clients) {
    const bool me = client.get() == &call.session().mailbox();
    if (me && skip_me) continue;
    if (me) {
      call.session().client().CloseAfterReply();
    } else {
      client->Kill();
    }
    ++killed;
  }
  if (by_address) {
    call.reply.Ok();
  } else {
    call.reply.Integer(killed);
  }
}

void ClientUnblock(Call& call) {
  if (call.size() > 4) return call.reply.Error(kSyntaxError);
  const bool with_error = call.size() == 4 && Is(call[3], "error");
  if (call.size() == 4 && !with_error && !Is(call[3], "timeout"))
    return call.reply.Error("ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR");
  const auto id = call.Integer(2);
  if (!id) return;
  const auto client = call.service().clients().Find(*id);
  const bool blocked = client && client->info().blocked;
  if (blocked) client->Interrupt([with_error](Session& its) { its.Unblock(with_error); });
  call.reply.Integer(blocked);
}

void ClientPause(Call& call) {
  if (call.size() > 4) return call.reply.Error(kSyntaxError);
  const bool all = call.size() == 3 || Is(call[3], "all");
  if (!all && !Is(call[3], "write"))
    return call.reply.Error("ERR CLIENT PAUSE mode must be WRITE or ALL");
  const auto ms = call.Integer(2, "ERR timeout is not an integer or out of range");
  if (!ms) return;
  if (*ms < 0) return call.reply.Error("ERR timeout is negative");
  const absl::Time now = call.session().now();
  if (*ms > INT64_MAX - absl::ToUnixMillis(now))
    return call.reply.Error("ERR timeout is out of range");
  call.service().clients().Pause(now, now + absl::Milliseconds(*ms), all);
  call.reply.Ok();
}

void ClientUnpause(Call& call) {
  call.service().clients().Unpause();
  call.reply.Ok();
}

void ClientReply(Call& call) {
  using Replies = SessionState::Replies;
  Replies& replies = call.session().state().replies;
  if (Is(call[2], "on")) {
    replies = Replies::kOn;
  } else if (Is(call[2], "off")) {
    replies = Replies::kOff;
  } else if (!Is(call[2], "skip")) {
    return call.reply.Error(kSyntaxError);
  } else if (replies != Replies::kOff) {
    replies = Replies::kSkipNext;
  }
  call.reply.Ok();
}

template <bool SessionState::*flag>
void ClientSwitch(Call& call) {
  if (!Is(call[2], "on") && !Is(call[2], "off")) return call.reply.Error(kSyntaxError);
  call.session().state().*flag = Is(call[2], "on");
  call.reply.Ok();
}

void ClientId(Call& call) {
  call.reply.Integer(static_cast<int64_t>(call.session().mailbox().id()));
}

void ClientGetName(Call& call) {
  const std::string& name = call.session().state().name;
  if (name.empty()) {
    call.reply.Null();
  } else {
    call.reply.Bulk(name);
  }
}

void ClientSetName(Call& call) {
  if (!CheckClientText(call, "Client names", call[2])) return;
  call.session().state().name = call[2];
  call.reply.Ok();
}

void ClientSetInfo(Call& call) {
  const bool is_name = Is(call[2], "lib-name");
  if (!is_name && !Is(call[2], "lib-ver"))
    return call.reply.Error(Concat({"ERR Unrecognized option '", call[2], "'"}));
  if (!CheckClientText(call, call[2], call[3])) return;
  ClientLibrary library = call.session().mailbox().library();
  (is_name ? library.name : library.version) = call[3];
  call.session().mailbox().SetLibrary(std::move(library));
  call.reply.Ok();
}

// CLIENT ACK [memory|disk|quorum|quorum-durable|in-sync|in-sync-durable|default|<replicas>]
// Sets or shows how durable this client's writes must be before they are acknowledged. Redis has no
// such command.
void ClientAck(Call& call) {
  if (call.size() == 2) return call.reply.Bulk(option_text::Format(call.session().client().ack()));
  Ack ack = Ack::kMemory;
  const bool parsed = !option_text::Parse(std::string(call[2]), ack);
  // Accept a count of 1 to 6 replicas, because a group has at most 7 voting members.
  const int64_t replicas = ParseInteger(call[2]).value_or(0);
  if (!parsed || call.size() > 3 ||
      (ack.level() == Ack::kReplicas && (replicas < 1 || replicas > 6))) {
    return call.reply.Error(
        "ERR CLIENT ACK takes MEMORY, DISK, QUORUM, QUORUM-DURABLE, IN-SYNC, IN-SYNC-DURABLE, "
        "DEFAULT or a number of replicas");
  }
  if (!call.Check(call.service().CheckAck(ack))) return;
  // Refuse a quorum level unless the failover mode is "strict" (a failover needs a majority). In
  // any other mode, the node would refuse each of the client's writes.
  if (const Node* const node = call.service().node();
      node != nullptr && IsQuorum(ack) && node->status().failover_mode != FailoverMode::kStrict)
    return call.reply.Error(
        "ERR this group may fail over without a majority, and lose quorum "
        "writes. Use WAIT, or put write-ack quorum into the files of all "
        "servers");
  call.session().state().ack = ack == Ack::kDefault ? std::nullopt : std::optional(ack);
  call.reply.Ok();
}

// CLIENT FRESHNESS local|linearizable|<age>|<receipt>
// Sets how up to date this client's reads must be. Redis has no such command.
void ClientFreshness(Call& call) {
  std::optional<Freshness>& freshness = call.session().state().freshness;
  if (Is(call[2], "local")) {
    freshness.reset();
  } else if (Is(call[2], "linearizable")) {
    freshness = Freshness::Linearizable();
  } else if (const auto receipt = LogPosition::Parse(call[2])) {
    freshness = Freshness::AtLeast(*receipt);
  } else if (absl::Duration age;
             absl::ParseDuration(std::string(call[2]), &age) && age >= absl::ZeroDuration()) {
    freshness = Freshness::MaxStaleness(age);
  } else {
    return call.reply.Error(
        "ERR CLIENT FRESHNESS takes LOCAL, LINEARIZABLE, an age such as 500ms, "
        "or a receipt");
  }
  call.reply.Ok();
}

// CLIENT RECEIPT returns the log position of this client's last write. Redis has no such command.
void ClientReceipt(Call& call) {
  const Receipt& last = call.session().state().last_write;
  if (last.index == 0) {
    call.reply.Null();
  } else {
    call.reply.Bulk(last.ToString());
  }
}

}  // namespace

void AddConnectionCommands(CommandTable& table) {
  constexpr uint32_t kAlways = kNoScript | kLoading | kStale | kFast | kNoAuth | kAllowBusy;
  table.Add("connection", {
                              {"auth", -2, kAlways | kSensitive, Auth},
                              {"echo", 2, kPure | kLoading | kStale | kFast, Echo},
                              {"hello", -1, kAlways | kSensitive, Hello},
                              {"ping", -1, kPure | kFast | kSubscribed, Ping},
                              {"quit", -1, kAlways | kNotQueued | kSubscribed, Quit},
                              {"reset", 1, kAlways | kNotQueued | kSubscribed, Reset},
                          });
  constexpr uint32_t kOwn = kNoScript | kLoading | kStale;
  table.Add("connection",
            {
                // CLIENT ACK is refused in MULTI, because EXEC would run it only after the writes
                // that it was meant to affect.
                {"client|ack", -2, kOwn | kNoMulti, ClientAck},
                {"client|freshness", 3, kOwn | kNoMulti, ClientFreshness},
                {"client|getname", 2, kOwn, ClientGetName},
                {"client|id", 2, kOwn, ClientId},
                {"client|info", 2, kOwn, ClientInfoCommand},
                {"client|kill", -3, kOwn | kAdmin, ClientKill},
                {"client|list", -2, kOwn | kAdmin, ClientList},
                {"client|no-evict", 3, kOwn | kAdmin, ClientSwitch<&SessionState::no_evict>},
                {"client|no-touch", 3, kOwn, ClientSwitch<&SessionState::no_touch>},
                {"client|pause", -3, kOwn | kAdmin, ClientPause},
                {"client|receipt", 2, kOwn, ClientReceipt},
                {"client|reply", 3, kOwn, ClientReply},
                {"client|setinfo", 4, kOwn, ClientSetInfo},
                {"client|setname", 3, kOwn, ClientSetName},
                {"client|unblock", -3, kOwn | kAdmin, ClientUnblock},
                {"client|unpause", 2, kOwn | kAdmin, ClientUnpause},
            });
}

}  // namespace vigil::redis
