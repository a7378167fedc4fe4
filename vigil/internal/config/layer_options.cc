#include "vigil/internal/config/layer_options.h"

#include <algorithm>

#include "engine/base/random.h"
#include "engine/draft/limits.h"
#include "engine/record/record.h"
#include "engine/snapshot/snapshot_iterator.h"

namespace vigil {

std::string AddressOf(const Options& options, std::string_view name) {
  for (const MemberAddress& member : options.members) {
    if (member.name == name) return member.address;
  }
  return {};
}

replication::Configuration ToConfiguration(const Options& options) {
  replication::Configuration configuration;
  if (!options.join.empty()) return configuration;
  for (const MemberAddress& member : options.members) {
    configuration.members.push_back({member.name, member.address, {}});
  }
  return configuration;
}

replication::GroupLimits ToLimits(const Options& options) {
  return {static_cast<uint64_t>(options.databases), options.max_key_bytes, options.max_value_bytes};
}

size_t LogMemoryBytes(const Options& options) {
  if (options.log_memory_bytes != 0) return options.log_memory_bytes;
  const size_t most = std::max<size_t>(64 << 20, 2 * options.max_value_bytes);
  if (options.max_memory == 0) return most;
  // The in-memory log does not count towards max_memory. It must fit into the extra 25 % that the
  // process is documented to use, most of which goes to fragmentation. So the log gets only 1/16 of
  // max_memory. With a disk it gets 1/32, because RocksDB's buffers need memory too, and a lagging
  // replica can be served from the disk.
  const size_t share = options.data_dir.empty() ? 16 : 32;
  return std::clamp<size_t>(options.max_memory / share, 4 << 20, most);
}

// Returns the size of the replication send window. It scales with max_memory, because the replicas
// must buffer the window and have the same memory limit.
size_t SendWindowBytes(const Options& options) {
  using replication::SendWindow;
  if (options.max_memory == 0) return SendWindow::kBytesMax;
  return std::clamp(options.max_memory / 256, SendWindow::kBytesMin, SendWindow::kBytesMax);
}

// Allow at least two values of the maximum size, even if the log is small, because a write that
// exceeds this limit is refused.
size_t ForwardedBytesMax(const Options& options) {
  return std::max(LogMemoryBytes(options), 2 * options.max_value_bytes);
}

engine::EngineOptions MakeEngineOptions(const Options& options) {
  engine::EngineOptions engine;
  engine.fsync = options.fsync;
  engine.max_key_bytes = options.max_key_bytes;
  engine.max_value_bytes = options.max_value_bytes;
  engine.log_memory_bytes = LogMemoryBytes(options);
  engine.log_shrinks = options.log_memory_bytes == 0;
  engine.log_disk_bytes = options.log_disk_bytes;
  engine.checkpoint_period = options.checkpoint_period;
  engine.slow_log_threshold = options.slow_log_threshold;
  engine.slow_log_length = options.slow_log_length;
  engine.databases = options.databases;
  engine.max_memory = options.max_memory;
  engine.eviction = options.eviction_policy();
  engine.on_storage_failure = options.on_storage_failure;
  return engine;
}

replication::Options MakeReplicationOptions(const Options& options) {
  replication::Options to;
  to.address = AddressOf(options, options.node_id);
  to.priority = options.priority;
  to.replicate_from = options.replicate_from;
  // Fsync::kAlways counts only with a data_dir, because otherwise nothing is synced.
  to.all_synced = options.fsync == Fsync::kAlways && !options.data_dir.empty();
  to.memory_only = options.data_dir.empty();
  to.listed = ToConfiguration(options).members;
  to.autopilot = options.autopilot;
  if (options.labels.contains("zone")) to.zone = options.labels.at("zone");
  to.send_window_bytes = SendWindowBytes(options);
  to.check_period = options.check_period;
  to.auto_repair = options.auto_repair;
  to.min_replicas_to_write = options.min_replicas_to_write;
  to.min_replicas_max_lag = options.min_replicas_max_lag;
  const absl::Duration down_after = options.sentinel.down_after;
  to.isolation_timeout = options.isolation_timeout.value_or(down_after / 2);
  to.heartbeat = replication::HeartbeatFor(
      std::min<absl::Duration>(to.isolation_timeout, to.min_replicas_max_lag));
  to.link_timeout = replication::LinkTimeoutFor(down_after, to.heartbeat);
  return to;
}

size_t MessageBytesMax(const Options& options) {
  return MakeReplicationOptions(options).message_bytes + kMessageOverhead +
         std::max(engine::SnapshotIterator::kBeyondMax,
                  options.max_key_bytes + options.max_value_bytes);
}

size_t CommandBytesMax(const engine::WriteLimits& limits) {
  return limits.record_bytes_max + engine::SnapshotIterator::kBeyondMax;
}

size_t MastersMessageBytesMax() { return engine::kRecordBytesMax + MessageBytesMax({}); }

sentinel::Options MakeSentinelOptions(const Options& options,
                                      const replication::MemberPort& member) {
  const replication::MemberView own = member.view();
  sentinel::Options to;
  to.group = options.group;
  to.name = options.node_id;
  to.id = own.id;
  to.address = AddressOf(options, options.node_id);
  to.members = ToConfiguration(options).members;
  to.join = options.join;
  to.members_move = options.autopilot.has_value();
  if (options.autopilot) to.max_voters = options.autopilot->max_voters.value_or(to.max_voters);
  to.quorum = options.sentinel.quorum.value_or(0);
  to.down_after = options.sentinel.down_after;
  to.failover_timeout = options.sentinel.failover_timeout;
  to.fast_fail = options.sentinel.fast_fail;
  to.unclean_election_after =
      options.sentinel.unclean_election_after.value_or(absl::InfiniteDuration());
  to.takeover_after = TakeoverAfter(options.sentinel);
  to.seed = RandomFromSystem();
  return to;
}

}  // namespace vigil
