// CONFIG GET, SET and REWRITE. The options of the node and of the port are the truth, since
// others change them, too; State::config holds only the remaining directives.
#include <algorithm>
#include <functional>
#include <set>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "engine/record/glob.h"
#include "vigil/internal/hooks.h"
#include "vigil/redis/commands/server_state.h"

namespace vigil::redis::server {
namespace {

// Redis has no value to show for these.
bool IsHidden(const Directive& directive) {
  return directive.name == "loadmodule" || directive.name == "group-secret";
}

// What is about the process can change only where the host obeys it: not in an application.
bool IsFixed(const Directive& directive, const ServerHost& host) {
  const std::string_view name = directive.name;
  return directive.effect == Directive::kAtStart ||
         (!host.set_access && (name == "loglevel" || name.starts_with("shutdown-on-") ||
                               name.starts_with("replica-announce-")));
}

// Clients take proto-max-bulk-len for the longest string that they may store.
std::string ShownValue(const Config& config, const Directive& directive, const Service& service) {
  const auto stored_max = static_cast<int64_t>(service.limits().max_value_bytes);
  if (directive.name == "proto-max-bulk-len" && service.node() != nullptr)
    return std::to_string(std::min(config.Number(directive.name), stored_max));
  return config.Text(directive.name);
}

std::string SetError(const std::string& name, const absl::Status& why) {
  return absl::StrCat("ERR CONFIG SET failed (possibly related to argument '", name, "') - ",
                      why.message());
}

// All or nothing. Returns the error; empty: none.
std::string SetAll(State& state, Service& service, const std::vector<std::string>& pairs) {
  const MutexLock lock(state.config_mutex);
  Config config = PresentConfig(state, service);
  std::set<const Directive*> seen;
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const Directive* const directive = FindDirective(pairs[i]);
    if (directive == nullptr || IsHidden(*directive)) {
      return absl::StrCat("ERR Unknown option or number of arguments for CONFIG SET - '", pairs[i],
                          "'");
    }
    // Operators send all their settings again and again.
    const std::string& present = config.Text(directive->name);
    const bool fixed = IsFixed(*directive, state.host);
    if (fixed && directive->Parse({pairs[i + 1]}, present) == absl::StatusOr<std::string>(present))
      continue;
    const absl::Status set = fixed ? absl::InvalidArgumentError("can't set immutable config")
                             : !seen.insert(directive).second
                                 ? absl::InvalidArgumentError("duplicate parameter")
                                 : config.Set(*directive, {pairs[i + 1]});
    if (!set.ok()) return SetError(pairs[i], set);
    config.set_by_command.emplace(directive->name);
  }
  const bool new_password = seen.contains(FindDirective("requirepass"));
  if (new_password)
    config.users = acl::WithDefaultPassword(config.users, config.Text("requirepass"));
  // The port's options are only checked first: a lower maxmemory cannot be undone.
  RedisServerOptions port = *service.options();
  config.ApplyChanges(port);
  absl::Status applied = port.Validate();
  if (applied.ok()) applied = service.CheckAck(port.ack);
  if (!applied.ok()) return SetError(pairs[0], applied);
  const bool new_tls = service.load_tls && std::ranges::any_of(seen, [](const Directive* each) {
                         return each->name.starts_with("tls-");
                       });
  const auto& set_access = state.host.set_access;
  if (new_tls) applied = service.load_tls(port.tls);
  if (applied.ok() && set_access) applied = set_access(config);
  absl::Status saved;  // by the group; the options are in force either way
  if (applied.ok()) {
    applied = service.node()->admin().SetOptions(config.NodeChanges());
    if (absl::IsDeadlineExceeded(applied)) std::swap(applied, saved);
  }
  if (!applied.ok()) {  // back to what has worked
    if (new_tls) service.load_tls(service.options()->tls).IgnoreError();
    if (set_access) set_access(PresentConfig(state, service)).IgnoreError();
  }
  if (applied.ok()) {
    applied =
        service.ChangeOptions([&](RedisServerOptions& options) { config.ApplyChanges(options); });
  }
  if (!applied.ok()) return SetError(pairs[0], applied);
  if (new_password) service.SetUsers(config.users);
  state.latency_threshold_ms = config.Number("latency-monitor-threshold");
  state.config = std::move(config);
  const MutexLock copy_lock(state.mutex);
  state.save_points = state.config.Text("save");
  return saved.ok() ? "" : absl::StrCat("TIMEOUT ", saved.message());
}

}  // namespace

Config PresentConfig(const State& state, Service& service) {
  Config config = state.config;
  if (Node* const node = service.node())
    config.Adopt(node->admin().GetOptions(), *service.options());
  config.users = service.users().all();
  return config;
}

void ConfigGet(State& state, Call& call) {
  std::vector<std::string> patterns;
  for (const std::string_view pattern : call.arguments.subspan(2))
    patterns.push_back(absl::AsciiStrToLower(std::string(pattern)));
  call.session().Offload(call.reply, [&state, &service = call.service(), patterns]() -> WriteReply {
    const MutexLock lock(state.config_mutex);
    Config config = PresentConfig(state, service);
    // Only here: a rewrite of the file must keep the limits that this server asks for.
    if (Node* const node = service.node()) config.Adopt(OptionsInForce(*node), *service.options());
    std::map<std::string_view, std::string> found;
    for (const std::string& pattern : patterns) {
      constexpr size_t kNameBytesMax = 64;
      engine::Glob glob(pattern, kNameBytesMax);
      for (const Directive& each : AllDirectives()) {
        for (const std::string_view name : {each.name, each.Alias()}) {
          if (!name.empty() && !IsHidden(each) && glob.Matches(name))
            found[name] = ShownValue(config, each, service);
        }
      }
    }
    return [found](Reply& reply) {
      reply.Map(found.size());
      for (const auto& [name, value] : found) reply.Field(name, value);
    };
  });
}

// On another thread, because a new policy of eviction visits every key.
void ConfigSet(State& state, Call& call) {
  if (call.size() % 2 != 0) return call.reply.Error(kSyntaxError);
  const std::vector<std::string> pairs(call.arguments.begin() + 2, call.arguments.end());
  call.session().Offload(call.reply, [&state, &service = call.service(), pairs]() -> WriteReply {
    return [error = SetAll(state, service, pairs)](Reply& reply) {
      if (error.empty()) {
        reply.Ok();
      } else {
        reply.Error(error);
      }
    };
  });
}

void ConfigRewrite(State& state, Call& call) {
  call.session().Offload(call.reply, [&state, &service = call.service()] {
    const MutexLock lock(state.config_mutex);
    Config config = PresentConfig(state, service);
    // Only `save ""` lets such a server start.
    if (!service.limits().has_disk && !IsDirWritable()) config.set_by_command.erase("save");
    return std::bind_front(ReplyWith, state.host.rewrite(std::bind_front(RewriteConfig, config)));
  });
}

}  // namespace vigil::redis::server
