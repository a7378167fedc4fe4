// CONFIG GET, SET and REWRITE. The options of the node and of the port are the source of truth,
// because they can also change without CONFIG SET. State::config is authoritative only for the
// remaining directives.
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

// Returns true for the directives that CONFIG treats as unknown. Redis shows no value for them.
bool IsHidden(const Directive& directive) {
  return directive.name == "loadmodule" || directive.name == "group-secret";
}

// Returns true if CONFIG SET cannot change `directive`. A process-wide directive can change only if
// the host applies it (ServerHost::set_access), which an embedding application does not do.
bool IsFixed(const Directive& directive, const ServerHost& host) {
  const std::string_view name = directive.name;
  return directive.effect == Directive::kAtStart ||
         (!host.set_access && (name == "loglevel" || name.starts_with("shutdown-on-") ||
                               name.starts_with("replica-announce-")));
}

// Returns the value that CONFIG GET shows. proto-max-bulk-len is capped at the node's value size
// limit, because clients take it to be the longest string that they may store.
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

// Sets either all of the name-value `pairs` or none of them. Returns the error reply, or an empty
// string on success.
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
    // Management tools resend all their settings repeatedly. So setting an immutable directive to
    // its current value succeeds.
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
  // Validate the port's options before changing the node's options, because the evictions caused by
  // a lower maxmemory cannot be undone.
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
  // Holds the timeout error if the new options took effect, but were not stored in time.
  absl::Status saved;
  if (applied.ok()) {
    applied = service.node()->admin().SetOptions(config.NodeChanges());
    if (absl::IsDeadlineExceeded(applied)) std::swap(applied, saved);
  }
  if (!applied.ok()) {  // Roll back to the previous TLS files and access settings.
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
    // Show the limits that are in force in the group, which may differ from this server's
    // configuration. PresentConfig() does not do this, because CONFIG REWRITE must write the
    // configured limits.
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

// Runs on a worker thread, because changing the eviction policy visits every key.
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
    // If the server has no data directory and cannot write to its working directory, leave the
    // file's `save` line unchanged. Any value other than `save ""` would make the next startup
    // require a writable directory, and fail.
    if (!service.limits().has_disk && !IsDirWritable()) config.set_by_command.erase("save");
    return std::bind_front(ReplyWith, state.host.rewrite(std::bind_front(RewriteConfig, config)));
  });
}

}  // namespace vigil::redis::server
