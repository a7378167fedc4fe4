// NodeImpl::status(): what a node reports about itself.
#include <unistd.h>

#include "vigil/config/conversions.h"
#include "vigil/config/layer_options.h"
#include "vigil/metrics/stats_status.h"
#include "vigil/node/node_impl.h"

namespace vigil {
namespace {

uint64_t Behind(uint64_t ahead, uint64_t here) {
  return ahead > here ? ahead - here : 0;
}

void TellMembers(const replication::ReplicatorStatus& from, NodeStatus& to) {
  const replication::Configuration& members = from.view.configuration;
  to.kind = KindOf(members, {.id = from.view.id});
  to.members_version = members.version;
  for (const replication::Member& member : members.everybody()) {
    to.members.push_back({.name = member.name,
                          .address = member.address,
                          .kind = members.version == 0
                                      ? MemberKind::kMember
                                      : KindOf(members, member)});
  }
  to.members_change = members.joint() ? "committing" : from.change_waits_for;
}

}  // namespace

RoleView ToRoleView(const replication::ReplicatorStatus& status) {
  // The promised epoch is the present one, whether or not it has a master.
  RoleView view{.epoch = status.view.promise.number, .reason = status.reason};
  if (status.settled_master) view.role = NodeRole::kMaster;
  // A new master that has not caught up yet is not reported, not even by
  // itself.
  if (status.settled_master ||
      status.view.role == replication::Role::kReplica) {
    view.master = status.view.master;
    view.master_address = status.master_address;
  }
  return view;
}

ServerStatus NodeImpl::Server() const {
  return {.version = VIGIL_VERSION,
          .group = options_.group,
          .node_id = options_.node_id,
          .address = AddressOf(options_, options_.node_id),
          .process_id = ::getpid(),
          .uptime = clock_.Mono() - opened_};
}

ForwardingStatus NodeImpl::Forwarding() const {
  const ForwardCounters from = forwarder_->counters();
  const ForwardServer::Counters served = forward_server_->counters();
  return {.sent = from.sent,
          .retried = from.retried,
          .recognised = from.once_more,
          .refused = from.refused,
          .unknown = from.unknown,
          .under_way = from.under_way,
          .waiting = from.waiting,
          .received = served.received,
          .duplicates = served.once_more};
}

NodeStatus NodeImpl::status() const {
  const replication::ReplicatorStatus from = replicator_->status();
  // Read before the engine's status, so that it is not above last_index.
  const uint64_t commit =
      from.view.role == replication::Role::kMaster
          ? std::max(from.view.commit, replicator_->commit_point().index)
          : from.view.commit;
  const engine::EngineStatus engine = engine_->status();
  NodeStatus to{.role = ToRoleView(from),
                .linked = from.view.linked,
                .syncing = from.syncing,
                .loading = engine_->loading(),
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
                .unreplicated = writer_->unreplicated(),
                .forwarding = Forwarding(),
                .health = engine.health,
                .server = Server(),
                .persistent = !engine_->memory_only(),
                .checkpoint_index = engine.checkpoint_index,
                .log_first_index = engine.log_first_index,
                .state_disk_bytes = engine.storage.state_bytes,
                .log_disk_bytes = engine.storage.log_bytes};
  if (from.view.lineage) to.lineage = ToString(from.view.lineage);
  TellMemory(engine, options_.eviction_policy(), forwarder_->bytes(), to);
  to.back_pressure = writer_->back_pressure(engine.pressure);
  ReportStats(engine_->stats(), to);
  to.big_keys = ToBigKeys(engine_->big_keys());
  for (const engine::TaskStatus& work : engine_->tasks())
    to.works.push_back(ToWorkStatus(work));
  to.watchers = changes_->status();
  TellMembers(from, to);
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
         .silence = clock_.Mono() - progress.heard});
  }
  const sentinel::Status watch = monitor_->status();
  to.failover = watch.failover;
  to.obstacle = watch.obstacle;
  for (const sentinel::PeerStatus& peer : watch.peers) {
    to.peers.push_back({.name = peer.name,
                        .address = peer.address,
                        .sdown = peer.sdown,
                        .last_seen = peer.last_seen,
                        .refusal = peer.refusal});
    if (to.refusal.empty() && to.role.master.empty()) to.refusal = peer.refusal;
  }
  return to;
}

}  // namespace vigil
