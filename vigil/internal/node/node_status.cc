
#include <unistd.h>

#include <algorithm>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "engine/stats/operation_timer.h"
#include "replication/protocol/version.h"
#include "sentinel/witness/reliance.h"
#include "vigil/internal/cache/observation.h"
#include "vigil/internal/config/layer_options.h"
#include "vigil/internal/node/node_parts.h"
#include "vigil/internal/option_table.h"

namespace vigil {
namespace {

uint64_t Behind(uint64_t ahead, uint64_t here) { return ahead > here ? ahead - here : 0; }

// Returns the kind of membership that `member` has. Members are compared by identity, not by name.
MemberKind KindOf(const replication::Configuration& configuration,
                  const replication::Member& member) {
  const auto is_in = [&](const std::vector<replication::Member>& members) {
    return std::ranges::count(members, member.id, &replication::Member::id) > 0;
  };
  if (is_in(configuration.members)) {
    return configuration.joint() && !is_in(configuration.before) ? MemberKind::kJoining
                                                                 : MemberKind::kMember;
  }
  if (is_in(configuration.before)) return MemberKind::kLeaving;
  if (is_in(configuration.readers)) return MemberKind::kReadReplica;
  return MemberKind::kNewcomer;
}

void ReportMembers(const replication::ReplicatorStatus& from, NodeStatus& to) {
  const replication::Configuration& members = from.view.configuration;
  to.kind = KindOf(members, {.id = from.view.id});
  to.members_version = members.version;
  for (const replication::Member& member : members.everybody()) {
    to.members.push_back(
        {.name = member.name,
         .address = member.address,
         .kind = members.version == 0 ? MemberKind::kMember : KindOf(members, member)});
  }
  to.members_change = members.joint() ? "committing" : from.change_waits_for;
}

void ReportReplicas(const replication::ReplicatorStatus& from, MonoTime now, NodeStatus& to) {
  for (const auto& [member, progress] : from.replicas) {
    to.replicas.push_back({.name = member.name,
                           .address = member.address,
                           .kind = KindOf(from.view.configuration, member),
                           .linked = progress.linked,
                           .syncing = progress.linked && !progress.formed,
                           .match_index = progress.held,
                           // Measure against the log end in `from`, which was sampled together with
                           // the replica's progress.
                           .lag = Behind(from.view.position.index, progress.held),
                           .heartbeat_age = now - progress.heard,
                           .durable_index = progress.durable,
                           .in_sync = progress.in_sync});
  }
}

void ReportSentinel(const sentinel::Status& from, NodeStatus& to) {
  to.failover = from.failover;
  to.unavailable_reason = from.unavailable_reason;
  to.possible_loss = from.possible_loss;
  for (const PeerStatus& peer : from.peers) {
    to.peers.push_back(peer);
    if (to.refusal.empty() && to.role.master.empty()) to.refusal = peer.refusal;
  }
}

void ReportFailover(const sentinel::Status& from, WallTime now, NodeStatus& to) {
  to.odown = from.odown;
  to.tilt = from.tilt;
  to.candidates = from.candidates;
  if (!from.last_failover.has_value()) return;
  to.last_failover = from.last_failover->report;
  to.last_failover->ended = absl::FromUnixMillis(now.ms) - from.last_failover->age;
}

void ReportProfiles(const sentinel::Status& from, const Options& options, NodeStatus& to) {
  for (MemberStatus& member : to.members) {
    const auto peer = std::ranges::find(from.peers, member.name, &sentinel::PeerReport::name);
    if (peer != from.peers.end()) {
      member.labels = peer->profile.labels;
      member.version = peer->profile.version;
    } else if (options.is_private() || member.name == options.node_id) {
      member.labels = options.labels;
      member.version = VIGIL_VERSION;
    }
  }
}

// Returns why this node's writes fail although the group has a master, or an empty string. These
// are the causes that the sentinel cannot see.
std::string UnavailableReasonOfNode(const replication::ReplicatorStatus& from,
                                    const Options& options) {
  if (from.view.role == replication::Role::kReplica) {
    if (!from.view.healthy)
      return "this node has a failed disk, has run out of memory, or a transaction or a thread of "
             "it hangs";
    return from.master_address.empty() ? "this node follows no master yet" : "";
  }
  if (!from.settled_master) return "this node was promoted, and waits for a quorum to follow it";
  if (from.good_replicas < options.min_replicas_to_write) {
    return absl::StrCat("this node is master, but has ", from.good_replicas,
                        " good replicas; needed: ", options.min_replicas_to_write,
                        " (min_replicas_to_write)");
  }
  return from.isolated ? "this node is master, but too few members follow it for a quorum" : "";
}

// Sets `unavailable_reason` if this node is a master that cannot commit. Such a master still counts
// as ready, because it serves reads and accepts writes that need no quorum.
void ReportStall(const replication::ReplicatorStatus& from, std::string& unavailable_reason) {
  if (!from.stalled || !unavailable_reason.empty()) return;
  unavailable_reason =
      "this node is master, but cannot commit its writes. Unless its replicas are in a full sync, "
      "a disk hangs or the network drops large packets; try `ping -M do -s 1472` between the "
      "members";
}

// REQUIRES: ReportSentinel() has been called on `to`.
void ReportUnavailability(const NodeParts& parts, const replication::ReplicatorStatus& from,
                          const Options& options, NodeStatus& to) {
  if (std::string why = parts.commands->admission().suspension(); !why.empty())
    to.unavailable_reason = std::move(why);
  if (to.unavailable_reason.empty()) to.unavailable_reason = UnavailableReasonOfNode(from, options);
}

// Returns true if this node has the group's data, and a master accepts its writes.
// REQUIRES: ReportUnavailability() has been called on `status`.
bool IsUsable(const replication::ReplicatorStatus& from, const NodeStatus& status) {
  return status.unavailable_reason.empty() && from.view.healthy &&
         (from.settled_master || (from.view.caught_up && from.view.formed));
}

// Returns an ID that is unique to the group. The lineage (the ID of the data set) is not enough,
// because a group that is restored from a backup keeps the lineage.
std::string GroupIdOf(const replication::MemberView& view) {
  if (!view.lineage || !view.configuration.policy) return {};
  return absl::StrCat(ToString(view.lineage), "-", view.configuration.policy->founded_ms);
}

ServerStatus ServerStatusOf(const Options& options, absl::Duration uptime) {
  return {.version = VIGIL_VERSION,
          .group = options.group,
          .node_id = options.node_id,
          .address = AddressOf(options, options.node_id),
          .process_id = ::getpid(),
          .uptime = uptime};
}

void ReportEngine(const engine::Engine& engine, NodeStatus& to) {
  constexpr size_t kHotKeys = 16;  // This many keys fit on a screen.
  const engine::EngineStatus status = engine.status();
  static_cast<StoreStatus&>(to) = status;
  to.cache_entries = status.cache_entries;
  to.stored_caches = status.stored_caches;
  const engine::Stats& stats = engine.stats();
  to.hits = stats.operations.hits();
  to.misses = stats.operations.misses();
  to.operations = stats.operations.status();
  to.slow_log = stats.slow.entries();
  to.hot_keys = stats.hot.Top(kHotKeys);
  to.big_keys = engine.big_keys();
  to.tasks = engine.tasks();
}

// Appends the status of the queues or locks whose keys begin with `prefix`. `rule` is the engine
// operation that returns the status of one queue or lock.
template <typename Status>
void ReportRecipes(engine::Engine& engine, const char* prefix, internal::RuleId rule,
                   std::vector<Status>& to) {
  for (const std::string& name : engine.RecipeNames(prefix, NodeStatus::kMaxRecipes)) {
    const std::string key = prefix + name, owner = internal::kOwnerPrefix + name;
    internal::Request read(
        {.kind = Command::Kind::kRead, .rule = rule, .key = {key, {kProtectedDatabase}}});
    if (std::is_same_v<Status, LockStatus>) read.AddKey({owner, {kProtectedDatabase}});
    Outcome outcome;
    if (engine.Execute(read.command(), outcome, {.mode = engine::TransactionScope::Mode::kRead})
            .ok())
      to.emplace_back(outcome.As<Status>()).name = name;
  }
}

// REQUIRES: ReportEngine() has been called on `to`. This function adds to the engine's counts.
void ReportWrites(CommandExecutor& commands, NodeStatus& to) {
  to.unreplicated = commands.admission().unreplicated();
  to.back_pressure = commands.admission().back_pressure(to.back_pressure);
  to.forwarding = commands.forwarder().counters();
  const ForwardingStatus served = commands.server().counters();
  to.forwarding.received = served.received;
  to.forwarding.duplicates = served.duplicates;
  to.memory.forwarding_bytes = commands.forwarder().bytes();
  to.memory.total_bytes += to.memory.forwarding_bytes;
}

}  // namespace

RoleView ToRoleView(const replication::ReplicatorStatus& status) {
  // Report the epoch below which this node rejects all masters (`promise`, like Raft's current
  // term), even if that epoch has no master yet.
  RoleView view{.epoch = status.view.promise.number, .reason = status.reason};
  // Report a newly promoted node as master only once it has committed a record in its epoch, or was
  // promoted by external monitors (witnesses). `settled_master` covers both cases. Never report an
  // interim master, which was promoted only to pass its log on to a successor.
  const bool master = status.settled_master && !status.view.interim;
  if (master) view.role = NodeRole::kMaster;
  if (master || status.view.role == replication::Role::kReplica) {
    view.master = status.view.master;
    view.master_address = status.master_address;
  }
  return view;
}

void ReportCaches(const CacheService& caches, NodeStatus& to) {
  to.caches = caches.status();
  for (const CacheStatus& cache : to.caches) {
    to.hits += cache.hits + cache.stale_hits;
    to.misses += cache.misses;
  }
}

NodeStatus CollectStatus(NodeParts& parts, MonoTime opened) {
  const std::shared_ptr<const Options> options = parts.live_options->get();
  const replication::ReplicatorStatus from = parts.replicator->status();
  // Read the commit index before the engine's status, so that it cannot exceed last_index.
  const uint64_t commit = from.view.role == replication::Role::kMaster
                              ? std::max(from.view.commit, parts.replicator->commit_point().index)
                              : from.view.commit;
  NodeStatus to;
  to.role = ToRoleView(from);
  to.linked = from.view.linked;
  to.in_sync = to.role.role == NodeRole::kMaster ? !from.isolated : from.in_sync;
  to.syncing = from.syncing;
  to.loading = parts.engine->loading() || !parts.presence->HasData();
  // A CacheNode has no plain reads. Its caches call their loaders instead.
  to.refuses_reads = !parts.owner && (to.loading || !parts.staleness->Allows());
  to.chained = from.chained;
  to.commit_index = commit;
  to.refusal = from.refusal;
  to.missing_records = from.missing_records;
  to.good_replicas = from.good_replicas;
  to.server = ServerStatusOf(parts.options, parts.clock.Mono() - opened);
  static_cast<ReplicaCounters&>(to) = from.counters;
  static_cast<DroppedCounters&>(to) = from.dropped;
  ReportEngine(*parts.engine, to);
  to.confirmed = parts.clock.Mono() <
                 TrustedUntil(parts.replicator->confirmed_at(), CacheOptions().max_staleness);
  ReportCaches(parts.owner ? parts.owner->caches : *parts.caches, to);
  ReportWrites(*parts.commands, to);
  ReportRecipes(*parts.engine, internal::kQueuePrefix, "queue.status", to.queues);
  ReportRecipes(*parts.engine, internal::kLockPrefix, "lock.status", to.locks);
  to.lag = Behind(from.master_last, to.last_index);
  if (from.view.lineage) to.lineage = ToString(from.view.lineage);
  to.group_id = GroupIdOf(from.view);
  to.formed = from.view.formed && !from.view.observer;
  const replication::WriteTerms terms = parts.replicator->write_terms();
  to.accepts_writes = terms.epoch && !terms.lacks_replicas && to.health.ok() &&
                      parts.commands->admission().suspension().empty() &&
                      !(options->refuse_writes_when_isolated && from.isolated);
  to.default_ack = internal::WithDisksIfAny(
      parts.commands->admission().Settle(internal::Resolve(Ack::kDefault, options->default_ack)),
      false);
  to.last_check = from.check;
  if (parts.network != nullptr) to.failed_logins = parts.network->failed_logins();
  to.alarm = parts.alarm.get();
  to.certificate_expiry = parts.security->certificate_expiry();
  to.last_backup = LastBackupOf(*parts.engine);
  to.protocol = parts.engine->limits().formats.group_protocol;
  to.newest_protocol = replication::OwnProtocol();
  to.upgrade_holds = from.upgrade_holds;
  to.repairs = parts.CountRepairs(from);
  to.retired = from.view.old_copy;
  to.failover_mode = from.strict ? FailoverMode::kStrict : FailoverMode::kAvailable;
  parts.policy->Report(to);
  to.dropped_log_lines = parts.callbacks.reporter.dropped_lines();
  to.callback_exceptions = parts.callbacks.executor.exceptions().caught();
  to.watchers = parts.changes->status();
  ReportMembers(from, to);
  ReportReplicas(from, parts.clock.Mono(), to);
  const sentinel::Status monitor = parts.monitor ? parts.monitor->status() : sentinel::Status{};
  ReportSentinel(monitor, to);
  ReportFailover(monitor, parts.clock.Wall(), to);
  ReportProfiles(monitor, *options, to);
  to.witnesses = monitor.witnesses;
  to.witnesses_needed =
      sentinel::WitnessesNeeded(from.view.configuration, monitor, parts.shared_port != nullptr);
  if (parts.network) to.server.port = parts.network->port();
  ReportUnavailability(parts, from, *options, to);
  ReportStall(from, to.unavailable_reason);
  if (parts.owner) parts.owner->amend_status(to);
  return to;
}

admin::NodeReport CollectReport(NodeParts& parts) {
  const std::shared_ptr<const Options> live = parts.live_options->get();
  const Options& options = *live;
  const replication::ReplicatorStatus from = parts.replicator->status();
  const sentinel::Status monitor = parts.monitor->status();
  NodeStatus status{.role = ToRoleView(from)};
  ReportMembers(from, status);
  ReportSentinel(monitor, status);
  ReportProfiles(monitor, options, status);
  ReportUnavailability(parts, from, options, status);
  if (parts.owner) parts.owner->amend_status(status);
  admin::NodeReport to{.group = options.group,
                       .name = options.node_id,
                       .address = AddressOf(options, options.node_id),
                       .master = status.role.master,
                       .master_address = status.role.master_address,
                       .epoch = from.view.epoch.number,
                       .epoch_leader = from.view.epoch.leader.value,
                       .members = std::move(status.members),
                       .members_version = status.members_version,
                       .unavailable_reason = status.unavailable_reason,
                       .ready = IsUsable(from, status) && status.kind != MemberKind::kNewcomer,
                       .command_bytes_max = CommandBytesMax(parts.engine->limits()),
                       .leads = from.view.role == replication::Role::kMaster,
                       .protocol = replication::OwnProtocol(),
                       .refuses_quorum_acks = !from.strict,
                       .cache_node = status.cache_node,
                       .persistent = !parts.engine->memory_only()};
  ReportStall(from, to.unavailable_reason);
  for (const PeerStatus& peer : status.peers) {
    if (peer.sdown) to.sdown.push_back(peer.name);
  }
  return to;
}

bool IsLiveForProbes(const NodeParts& parts) {
  if (parts.owner) return true;  // A CacheNode replaces a failed inner node by itself.
  const bool works = parts.engine->health().ok() && !parts.replicator->view().old_copy;
  // A node that restarts before its disk failure is recorded cannot know that it has lost writes.
  // The mark is checked last, so that a failure between the two checks is not reported too early.
  return works || parts.engine->owes_failure_mark();
}

bool IsReadyForProbes(NodeParts& parts) {
  if (parts.owner) return true;  // A CacheNode serves without a group.
  const replication::ReplicatorStatus from = parts.replicator->status();
  const sentinel::Status monitor = parts.monitor->status();
  NodeStatus status;
  ReportSentinel(monitor, status);
  ReportUnavailability(parts, from, *parts.live_options->get(), status);
  if (!IsUsable(from, status) || !parts.staleness->Allows()) return false;
  const MemberKind kind = KindOf(from.view.configuration, {.id = from.view.id});
  // The group does not record the autopilot's spares. Any other node must be recorded.
  if (kind == MemberKind::kNewcomer && !parts.options.autopilot) return false;
  // A read replica is not part of any quorum, so it need not have been in touch with the members.
  return from.view.configuration.IsReader(from.view.id) || monitor.established;
}

}  // namespace vigil
