#include "vigil/redis/dispatch/service.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/command/acks.h"
#include "engine/command/duration_check.h"
#include "vigil/internal/access.h"
#include "vigil/internal/hooks.h"
#include "vigil/internal/option_text.h"
#include "vigil/recipes/target.h"
#include "vigil/redis/pubsub/notifications.h"

namespace vigil {

absl::Status RedisServerOptions::Validate() const {
  absl::Status status;
  const auto require = [&status](bool holds, const char* name, const auto& value,
                                 const char* range) {
    if (holds) return;
    status.Update(
        absl::InvalidArgumentError(absl::StrCat(name, " is ", value, ", but must be ", range)));
  };
  for (const auto& [name, number] :
       {std::pair("port", port.value_or(0)), {"tls_port", tls_port.value_or(0)}})
    require(number >= 0 && number <= 65535, name, number, "0 to 65535");
  require(!bind.empty() || (!port && !tls_port), "bind", "empty", "given with a port");
  require((unix_socket_permissions & ~0777) == 0, "unix_socket_permissions",
          unix_socket_permissions, "0 to 0777");
  require(acl_file.empty() || users.empty(), "acl_file", acl_file, "empty if there are users");
  require(!tls.optional, "tls.optional", "true", "false: `port` is without TLS");
  require(threads >= 0 && threads <= 128, "threads", threads, "0 to 128");
  for (const auto& [name, time] :
       {std::pair("auth_timeout", auth_timeout), {"write_timeout", write_timeout}}) {
    require(time >= absl::Milliseconds(1) && time <= absl::Hours(1), name,
            absl::FormatDuration(time), "1 ms to 1 h");
  }
  require(redis::AreEventLetters(notify_keyspace_events), "notify_keyspace_events",
          notify_keyspace_events, "letters of Ag$lshzxeKEtmdn");
  require(max_clients >= 1, "max_clients", max_clients, "at least 1");
  require(idle_timeout >= absl::ZeroDuration(), "idle_timeout", absl::FormatDuration(idle_timeout),
          "0 or more");
  require(tcp_keepalive >= absl::ZeroDuration() && tcp_keepalive <= absl::Hours(9), "tcp_keepalive",
          absl::FormatDuration(tcp_keepalive), "0 to 9 h");
  for (const auto& [name, time] :
       {std::pair("slow_log_threshold", slow_log_threshold),
        {"script_time_limit", script_time_limit},
        {"output_soft_limit.time", output_soft_limit.time},
        {"subscriber_output_soft_limit.time", subscriber_output_soft_limit.time}})
    require(time != internal::kNotADuration, name, "NaN", "a number");
  for (const auto& [name, bytes] :
       {std::pair("max_bulk_bytes", max_bulk_bytes), {"max_input_bytes", max_input_bytes}})
    require(bytes >= 1024, name, bytes, "at least 1 KiB");
  for (const auto& [name, bytes] : {std::pair("max_output_bytes", max_output_bytes),
                                    {"max_subscriber_output_bytes", max_subscriber_output_bytes}})
    require(bytes == 0 || bytes >= 1024, name, bytes, "0, or at least 1 KiB");
  return status;
}

namespace redis {
namespace {

RedisServerOptions WithDefaultAck(RedisServerOptions options, const Node* node) {
  options.ack = node != nullptr ? internal::Access::Resolve(*node, options.ack)
                                : internal::Resolve(options.ack, Ack::kMemory);
  return options;
}

}  // namespace

Service::Service(Node* node, const RedisServerOptions& options, CacheNode* cache_node)
    : node_(node),
      cache_node_(cache_node),
      store_(cache_node != nullptr ? &internal::StoreOf(*cache_node) : node),
      has_disk_(node != nullptr && !node->admin().GetOptions().data_dir.empty()),
      options_(std::make_shared<RedisServerOptions>(WithDefaultAck(options, node))),
      wants_events_(WantsEvents(options.notify_keyspace_events)),
      users_(acl::WithDefaultPassword({}, options.password)),
      channels_(store_) {
  channels_.Configure(options);
}

Service::Limits Service::limits() const {
  if (node_ == nullptr) return {};
  const LimitsInForce now = Hooks(*node_).limits();
  return {now.databases, now.max_value_bytes, has_disk_};
}

std::shared_ptr<const RedisServerOptions> Service::options() const {
  const MutexLock lock(options_mutex_);
  return options_;
}

absl::Status Service::ChangeOptions(absl::FunctionRef<void(RedisServerOptions&)> change) {
  const MutexLock change_lock(change_mutex_);
  const std::shared_ptr<const RedisServerOptions> before = options();
  const auto after = std::make_shared<RedisServerOptions>(*before);
  change(*after);
  *after = WithDefaultAck(std::move(*after), node_);
  absl::Status valid = after->Validate();
  valid.Update(CheckAck(after->ack));
  if (!valid.ok()) return valid;
  {
    const MutexLock lock(options_mutex_);
    options_ = after;
  }
  ++options_version_;
  wants_events_ = WantsEvents(after->notify_keyspace_events);
  channels_.Configure(*after);
  if (after->idle_timeout != before->idle_timeout) clients_.WakeAll();
  return absl::OkStatus();
}

void Service::SetUsers(acl::UserMap users) {
  users_.Replace(std::move(users));
  clients_.WakeAll();
}

void Service::Drain(Connections connections) {
  hands_off_ = connections == Connections::kHandOff;
  draining_ = true;
  clients_.WakeAll();
}

void Service::SetStandby(Standby standby) {
  const MutexLock lock(options_mutex_);
  refusal_ = standby.refusal;
  Hooks(*node_).SuspendWrites(standby.explanation);
  standby_ = std::move(standby);
}

Service::Standby Service::standby() const {
  const MutexLock lock(options_mutex_);
  return standby_;
}

NodeStatus Service::ShownStatus() const {
  NodeStatus status = node_->status();
  const MutexLock lock(options_mutex_);
  if (refusal_ == Reason::kNotMaster) {
    status.role = {.epoch = status.role.epoch};
    status.linked = false;
  }
  // Show the `replicaof` address as the master if no master is known, or if this server is chained
  // (it follows another replica). A server that has a `replicaof`, but no link and no membership
  // yet, is treated as chained too.
  status.chained |=
      !status.linked && status.kind == MemberKind::kNewcomer && !standby_.master.empty();
  if (status.role.master.empty() || (status.chained && !standby_.master.empty()))
    status.role.master_address = standby_.master;
  return status;
}

std::optional<RedisFollowerStatus> Service::Following() const {
  if (follower == nullptr || refusal_ == Reason::kNotMaster ||
      node_->role().role != NodeRole::kMaster)
    return std::nullopt;
  RedisFollowerStatus status = follower->status();
  if (status.source.empty()) return std::nullopt;
  return status;
}

bool Service::IsStale(absl::Time now) {
  if (refusal_ == Reason::kNotMaster) return true;
  if (node_ == nullptr) return false;
  const bool is_master = node_->role().role == NodeRole::kMaster;
  // The status is too expensive to fetch for every command, so the result is cached for 100 ms.
  if (const int64_t tick = absl::ToUnixMillis(now) / 100;
      tick != linked_tick_ || (is_master && !linked_)) {
    if (is_master) {
      const auto following = Following();
      linked_ = !following || following->linked;
    } else {
      const NodeStatus status = node_->status();
      linked_ = status.linked && !status.syncing;
    }
    linked_tick_ = tick;
  }
  return !linked_;
}

absl::Status Service::CheckAck(Ack ack) const {
  if (has_disk_ || !internal::AwaitsDisk(ack)) return absl::OkStatus();
  return absl::InvalidArgumentError("the ack " + option_text::Format(ack) +
                                    " needs a node with a data_dir");
}

void Service::Log(LogSeverity severity, std::string_view line) const {
  const std::shared_ptr<const RedisServerOptions> present = options();
  try {
    if (present->logger) present->logger(severity, line);
  } catch (...) {
    // If the logger throws, the line is dropped, as with Options::logger.
  }
}

}  // namespace redis
}  // namespace vigil
