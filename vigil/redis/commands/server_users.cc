// The ACL command and its subcommands.
#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/durable_file.h"
#include "vigil/redis/acl/openssl_password.h"
#include "vigil/redis/commands/server_state.h"
#include "vigil/redis/dispatch/rights.h"
#include "vigil/redis/resp/text.h"

namespace vigil::redis::server {
namespace {

// A UserChange edits a copy of the users, and returns a function that writes the reply.
// ChangeUsers() applies the change completely or not at all. The change runs on a worker thread,
// because it may read a file or have to wait for a CONFIG SET.
using UserChange = std::function<absl::StatusOr<WriteReply>(acl::UserMap&, const acl::Dialect&)>;
void ChangeUsers(State& state, Call& call, UserChange change) {
  call.session().Offload(call.reply, [&state, &service = call.service(), change]() -> WriteReply {
    const MutexLock lock(state.config_mutex);
    Config config = PresentConfig(state, service);
    const auto changed =
        change(config.users, DialectOf(service.commands(), config.grants_all_channels()));
    absl::Status status = changed.status();
    if (status.ok() && state.host.set_access) status = state.host.set_access(config);
    if (!status.ok()) return std::bind_front(ReplyWith, status);
    service.SetUsers(config.users);
    return *changed;
  });
}

void AclSetUser(State& state, Call& call) {
  if (call[2].empty() || acl::HasSpaces(call[2]))
    return call.reply.Error("ERR Usernames can't contain spaces or null characters");
  const std::string name(call[2]);
  const std::vector<std::string> rules(call.arguments.begin() + 3, call.arguments.end());
  const auto set = [name, rules](acl::UserMap& users,
                                 const acl::Dialect& dialect) -> absl::StatusOr<WriteReply> {
    acl::User user = users.contains(name) ? *users[name] : acl::User(name, dialect);
    const std::vector<std::string_view> views(rules.begin(), rules.end());
    if (const auto bad = user.Apply(views, dialect)) {
      return absl::InvalidArgumentError(
          bad->why.empty()
              ? "Unmatched parenthesis in acl selector starting at '" + bad->rule + "'."
              : "Error in ACL SETUSER modifier '" + bad->rule + "': " + bad->why);
    }
    users[name] = std::make_shared<const acl::User>(std::move(user));
    return WriteReply(&Reply::Ok);
  };
  ChangeUsers(state, call, set);
}

void AclDelUser(State& state, Call& call) {
  const std::vector<std::string> names(call.arguments.begin() + 2, call.arguments.end());
  if (std::ranges::count(names, acl::kDefaultUser) != 0)
    return call.reply.Error("ERR The 'default' user cannot be removed");
  ChangeUsers(state, call, [names](acl::UserMap& users, const acl::Dialect&) {
    int64_t deleted = 0;
    for (const std::string& name : names) deleted += users.erase(name);
    return WriteReply([deleted](Reply& reply) { reply.Integer(deleted); });
  });
}

// Returns true if an ACL file is configured. Otherwise replies with an error.
bool HasAclFile(Call& call) {
  if (!call.session().options().acl_file.empty()) return true;
  return Reject(call, "ERR This Redis instance is not configured to use an ACL file.");
}

void AclLoad(State& state, Call& call) {
  const auto load = [&service = call.service()](
                        acl::UserMap& users,
                        const acl::Dialect& dialect) -> absl::StatusOr<WriteReply> {
    const auto loaded = LoadUsers(*service.options(), dialect);
    if (!loaded.ok()) return loaded.status();
    users = *loaded;
    return WriteReply(&Reply::Ok);
  };
  if (HasAclFile(call)) ChangeUsers(state, call, load);
}

void AclSave(State& state, Call& call) {
  if (!HasAclFile(call)) return;
  call.session().Offload(call.reply, [&state, &service = call.service()] {
    const MutexLock lock(state.config_mutex);
    std::string text;
    for (const auto& [name, user] : service.users().all()) text += user->Line() + "\n";
    return std::bind_front(ReplyWith, ReplaceFile(service.options()->acl_file, text));
  });
}

template <auto show>
void AclList(Call& call) {
  const acl::UserMap users = call.service().users().all();
  call.reply.Array(users.size());
  for (const auto& [name, user] : users) call.reply.Bulk(std::invoke(show, *user));
}

void AclGetUser(Call& call) {
  Reply& reply = call.reply;
  const auto user = call.service().users().Find(call[2]).user;
  if (user == nullptr) return reply.Null();
  const auto describe = [&](const acl::Selector& each) {
    reply.Field("commands", each.CommandRules());
    reply.Field("keys", each.KeyRules());
    reply.Field("channels", each.ChannelRules());
  };
  reply.Map(6);
  reply.Bulk("flags");
  reply.Set(user->Flags().size());
  for (const std::string_view flag : user->Flags()) reply.Bulk(flag);
  reply.Bulk("passwords");
  reply.Bulks(user->hashes());
  describe(user->selectors()[0]);
  reply.Bulk("selectors");
  reply.Array(user->selectors().size() - 1);
  for (size_t i = 1; i < user->selectors().size(); ++i) {
    reply.Map(3);
    describe(user->selectors()[i]);
  }
}

void AclWhoAmI(Call& call) { call.reply.Bulk(call.session().client().user().name()); }

void AclTooManyArguments(Call& call) { call.reply.Error(SubcommandError("acl", call[1])); }

void AclCat(Call& call) {
  if (call.size() > 3) return AclTooManyArguments(call);
  if (call.size() == 2) return call.reply.Bulks(Arguments(acl::kCategoryNames));
  const acl::Categories category = acl::CategoryNamed(call[2]);
  if (category == 0) return call.reply.Error(Concat({"ERR Unknown category '", call[2], "'"}));
  std::vector<std::string_view> names;
  for (const RedisCommand& each : call.service().commands().all()) {
    if (each.categories & category) names.push_back(each.name);
  }
  call.reply.Bulks(names);
}

void AclGenPass(Call& call) {
  if (call.size() > 3) return AclTooManyArguments(call);
  const std::optional<int64_t> bits = call.size() == 3 ? call.Integer(2) : 256;
  if (!bits) return;
  if (*bits >= 1 && *bits <= 4096) return call.reply.Bulk(acl::NewPassword((*bits + 3) / 4));
  call.reply.Error(
      "ERR ACL GENPASS argument must be the number of bits for the output password, a positive "
      "number up to 4096");
}

void AclLog(Call& call) {
  Reply& reply = call.reply;
  if (call.size() > 3) return AclTooManyArguments(call);
  if (call.size() == 3 && Is(call[2], "reset")) {
    call.service().users().ResetDenials();
    return reply.Ok();
  }
  const std::optional<int64_t> count = call.size() == 3 ? call.Integer(2) : 10;
  if (!count) return;
  auto entries = call.service().users().denials();
  entries.resize(std::clamp<int64_t>(*count, 0, std::ssize(entries)));
  reply.Array(entries.size());
  for (const LoggedDenial& each : entries) {
    reply.Map(10);
    reply.Field("count", each.count);
    reply.Field("reason", each.reason);
    reply.Field("context", each.context);
    reply.Field("object", each.object);
    reply.Field("username", each.user);
    reply.Bulk("age-seconds");
    reply.Double(absl::ToDoubleSeconds(call.session().now() - each.at));
    reply.Field("client-info", each.client);
    reply.Field("entry-id", each.id);
    reply.Field("timestamp-created", absl::ToUnixMillis(each.first_at));
    reply.Field("timestamp-last-updated", absl::ToUnixMillis(each.at));
  }
}

void AclDryRun(Call& call) {
  const auto user = call.service().users().Find(call[2]).user;
  if (user == nullptr) return call.reply.Error(Concat({"ERR User '", call[2], "' not found"}));
  const Arguments words = call.arguments.subspan(3);
  Unresolved why;
  const RedisCommand* const command = call.service().commands().Resolve(words, why);
  if (command == nullptr) {
    return call.reply.Error(why.kind == Unresolved::Kind::kUnknown
                                ? Concat({"ERR Command '", words[0], "' not found"})
                                : why.error);
  }
  const auto denial = CheckRights(*user, *command, words);
  if (!denial) return call.reply.Ok();
  call.reply.Bulk(DenialText(*denial, *user, /*names_object=*/true));
}

}  // namespace

void AddAclCommands(CommandTable& table, std::shared_ptr<State> state) {
  const auto with = [&](void (*run)(State&, Call&)) {
    return [state, run](Call& call) { run(*state, call); };
  };
  constexpr uint32_t kAnybody = kNoScript | kLoading | kStale;
  constexpr uint32_t kOperator = kAnybody | kAdmin;
  table.Add("", {{"acl|cat", -2, kAnybody, AclCat},
                 {"acl|deluser", -3, kOperator, with(AclDelUser)},
                 {"acl|dryrun", -4, kOperator, AclDryRun},
                 {"acl|genpass", -2, kAnybody, AclGenPass},
                 {"acl|getuser", 3, kOperator, AclGetUser},
                 {"acl|list", 2, kOperator, AclList<&acl::User::Line>},
                 {"acl|load", 2, kOperator, with(AclLoad)},
                 {"acl|log", -2, kOperator, AclLog},
                 {"acl|save", 2, kOperator, with(AclSave)},
                 {"acl|setuser", -3, kOperator | kSensitive, with(AclSetUser)},
                 {"acl|users", 2, kOperator, AclList<&acl::User::name>},
                 {"acl|whoami", 2, kAnybody, AclWhoAmI}});
}

}  // namespace vigil::redis::server
