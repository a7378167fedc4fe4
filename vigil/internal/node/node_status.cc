#include "vigil/internal/node/node_status.h"

#include <unistd.h>

#include <algorithm>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "replication/protocol/version.h"
#include "vigil/internal/config/conversions.h"
#include "vigil/internal/config/layer_options.h"
#include "vigil/internal/metrics/stats_status.h"
#include "vigil/internal/node/node_parts.h"

namespace vigil {
namespace {

uint64_t Behind(uint64_t ahead, uint64_t here) {
  return ahead > here ? ahead - here : 0;
}

void ReportMembers(const replication::ReplicatorStatus& from, NodeStatus& to) {
  const replication::Configuration& members = from.view.configuration;
  to.kind = KindOf(members, {.id = from.view.id});
  to.members_version = members.version;
  to.protocol = members.version == 0 ? 0 : members.protocol;
  for (const replication::Member& member : members.everybody()) {
    to.members.push_back({.name = member.name,
                          .address = member.address,
                          .kind = members.version == 0
                                      ? MemberKind::kMember
                                      : KindOf(members, member)});
  }
  to.members_change = members.joint() ? "committing" : from.change_waits_for;
}

void ReportReplicas(const replication::ReplicatorStatus& from, MonoTime now,
                    NodeStatus& to) {
  for (const auto& [member, progress] : from.replicas) {
    to.replicas.push_back(
        {.name = member.name,
         .address = member.address,
         .kind = KindOf(from.view.configuration, member),
         .linked = progress.linked,
         .syncing = progress.linked && !progress.formed,
         .held_index = progress.held,
         // Both values are of the replicator's last step.
         .lag = Behind(from.view.position.index, progress.held),
         .silence = now - progress.heard});
  }
}

void ReportSentinel(const sentinel::Status& from, NodeStatus& to) {
  to.failover = from.failover;
  to.obstacle = from.obstacle;
  to.possible_loss = from.possible_loss;
  for (const sentinel::PeerStatus& peer : from.peers) {
    to.peers.push_back(
        {.name = peer.name,
         .address = peer.address,
         .sdown = peer.sdown,
         .last_seen = peer.last_seen,
         .refusal = peer.refusal,
         .down_reason = peer.down_reason,
         .refusal_reason = static_cast<Reason>(peer.refusal_reason)});
    if (to.refusal.empty() && to.role.master.empty()) to.refusal = peer.refusal;
  }
}

std::vector<Candidate> ToCandidates(
    const std::vector<sentinel::Candidate>& from) {
  std::vector<Candidate> to;
  for (const sentinel::Candidate& c : from)
    to.push_back({c.name, c.epoch, c.index, c.priority, c.obstacle});
  return to;
}

void ReportFailover(const sentinel::Status& from, WallTime now,
                    NodeStatus& to) {
  to.odown = from.odown;
  to.tilt = from.tilt;
  to.candidates = ToCandidates(from.candidates);
  if (!from.last_failover.has_value()) return;
  const sentinel::FailoverReport& report = *from.last_failover;
  to.last_failover = {.epoch = report.epoch,
                      .leader = report.leader,
                      .old_master = report.old_master,
                      .new_master = report.new_master,
                      .ended = absl::FromUnixMillis(now.ms) - report.age,
                      .took = report.took,
                      .cause = report.cause,
                      .candidates = ToCandidates(report.candidates),
                      .steps = report.steps};
}

void ReportProfiles(const sentinel::Status& from, const Options& options,
                    NodeStatus& to) {
  for (MemberStatus& member : to.members) {
    const auto peer =
        std::ranges::find(from.peers, member.name, &sentinel::PeerStatus::name);
    if (peer != from.peers.end()) {
      member.labels = peer->profile.labels;
      member.version = peer->profile.version;
    } else if (options.is_private() || member.name == options.node_id) {
      member.labels = options.labels;
      member.version = VIGIL_VERSION;
    }
  }
}

// What a sentinel does not see: the group has a master, and yet this node's writes
// fail.
std::string ObstacleOfNode(const replication::ReplicatorStatus& from,
                           const Options& options) {
  if (from.view.role == replication::Role::kReplica) {
    if (!from.view.healthy)
      return "this node has a failed disk, or a transaction or a thread of it "
             "hangs";
    return from.master_address.empty() ? "this node follows no master yet" : "";
  }
  if (!from.settled_master)
    return "this node was promoted, and waits for a quorum to follow it";
  if (from.good_replicas < options.min_replicas_to_write) {
    return absl::StrCat(
        "this node is master, but has ", from.good_replicas,
        " good replicas; needed: ", options.min_replicas_to_write,
        " (min_replicas_to_write)");
  }
  return from.isolated
             ? "this node is master, but too few members follow it for a quorum"
             : "";
}

ServerStatus ServerStatusOf(const Options& options, absl::Duration uptime) {
  return {.version = VIGIL_VERSION,
          .group = options.group,
          .node_id = options.node_id,
          .address = AddressOf(options, options.node_id),
          .process_id = ::getpid(),
          .uptime = uptime};
}

ForwardingStatus ForwardingStatusOf(CommandExecutor& commands) {
  const ForwardCounters from = commands.forwarder().counters();
  const ForwardServer::Counters server = commands.server().counters();
  return {.sent = from.sent,
          .retried = from.retried,
          .recognised = from.duplicates,
          .refused = from.refused,
          .unknown = from.unknown,
          .under_way = from.under_way,
          .waiting = from.waiting,
          .received = server.received,
          .duplicates = server.duplicates};
}

}  // namespace

RoleView ToRoleView(const replication::ReplicatorStatus& status) {
  // The promised epoch is the present one, whether or not it has a master.
  RoleView view{.epoch = status.view.promise.number, .reason = status.reason};
  // A new master that has not caught up yet is not reported, not even by
  // itself. Nor is an interim master.
  const bool master = status.settled_master && !status.view.interim;
  if (master) view.role = NodeRole::kMaster;
  if (master || status.view.role == replication::Role::kReplica) {
    view.master = status.view.master;
    view.master_address = status.master_address;
  }
  return view;
}

NodeStatus CollectStatus(NodeParts& parts, MonoTime opened) {
  CommandExecutor& commands = *parts.commands;
  const std::shared_ptr<const Options> options = parts.live_options->get();
  const replication::ReplicatorStatus from = parts.replicator->status();
  // Read before the engine's status, so that it is not above last_index.
  const uint64_t commit =
      from.view.role == replication::Role::kMaster
          ? std::max(from.view.commit, parts.replicator->commit_point().index)
          : from.view.commit;
  const engine::EngineStatus engine = parts.engine->status();
  NodeStatus to{
      .role = ToRoleView(from),
      .linked = from.view.linked,
      .syncing = from.syncing,
      .loading = parts.engine->loading() || !parts.presence->HasData(),
      .chained = from.chained,
      .last_index = engine.last_index,
      .persisted_index = engine.persisted_index,
      .durable_index = engine.durable_index,
      .commit_index = commit,
      .lag = Behind(from.master_last, engine.last_index),
      .keys = engine.keys,
      .expired_keys = engine.expired_keys,
      .refusal = from.refusal,
      .full_syncs = from.full_syncs,
      .resumed_full_syncs = from.resumed_syncs,
      .rewinds = from.rewinds,
      .dropped_writes = from.dropped.writes,
      .dropped_bytes = from.dropped.bytes,
      .dropped_records_unread = from.dropped.unread,
      .dropped_file = from.dropped.last_file,
      .missing_records = from.missing_records,
      .good_replicas = from.good_replicas,
      .unreplicated = commands.admission().unreplicated(),
      .forwarding = ForwardingStatusOf(commands),
      .health = engine.health,
      .server = ServerStatusOf(parts.options, parts.clock.Mono() - opened),
      .persistent = !parts.engine->memory_only(),
      .checkpoint_index = engine.checkpoint_index,
      .log_first_index = engine.log_first_index,
      .state_disk_bytes = engine.storage.state_bytes,
      .log_disk_bytes = engine.storage.log_bytes};
  if (from.view.lineage) to.lineage = ToString(from.view.lineage);
  ReportMemory(engine, options->eviction_policy(), commands.forwarder().bytes(),
               to);
  parts.memory_limit->Report(to.memory);
  to.back_pressure = commands.admission().back_pressure(engine.pressure);
  ReportStats(parts.engine->stats(), to);
  to.big_keys = ToBigKeys(parts.engine->big_keys());
  for (const engine::TaskStatus& work : parts.engine->tasks())
    to.works.push_back(ToWorkStatus(work));
  to.dropped_log_lines = parts.callbacks.reporter.dropped_lines();
  to.callback_exceptions = parts.callbacks.executor.exceptions().caught();
  to.watchers = parts.changes->status();
  ReportMembers(from, to);
  ReportReplicas(from, parts.clock.Mono(), to);
  const sentinel::Status monitor =
      parts.monitor ? parts.monitor->status() : sentinel::Status{};
  ReportSentinel(monitor, to);
  ReportFailover(monitor, parts.clock.Wall(), to);
  ReportProfiles(monitor, *options, to);
  if (parts.network) to.server.port = parts.network->port();
  if (to.obstacle.empty()) to.obstacle = ObstacleOfNode(from, *options);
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
  if (status.obstacle.empty()) status.obstacle = ObstacleOfNode(from, options);
  admin::NodeReport to{
      .group = options.group,
      .name = options.node_id,
      .address = AddressOf(options, options.node_id),
      .master = status.role.master,
      .master_address = status.role.master_address,
      .epoch = from.view.epoch.number,
      .epoch_leader = from.view.epoch.leader.value,
      .members = std::move(status.members),
      .members_version = status.members_version,
      .obstacle = status.obstacle,
      .ready = status.obstacle.empty() && from.view.healthy &&
               status.kind != MemberKind::kNewcomer &&
               (from.settled_master ||
                (from.view.linked && from.view.formed && !from.syncing)),
      .command_bytes_max = MessageBytesMax(parts.options) - kMessageOverhead,
      .leads = from.view.role == replication::Role::kMaster,
      .protocol = replication::OwnProtocol()};
  for (const PeerStatus& peer : status.peers) {
    if (peer.sdown) to.sdown.push_back(peer.name);
  }
  return to;
}

}  // namespace vigil
