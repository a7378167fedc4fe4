#include "vigil/internal/config/server_route.h"

#include "replication/protocol/member_state.h"

namespace vigil {
namespace {

Origin OriginOf(Lineage lineage) {
  const auto tag = static_cast<Origin>(lineage.value & replication::kLineageTagMask);
  return tag == Origin::kOwnDump || tag == Origin::kBackup ? tag : Origin::kEmpty;
}

}  // namespace

NodeFacts ToNodeFacts(const replication::MemberView& view) {
  const replication::Configuration& group = view.configuration;
  NodeFacts facts{.name = view.name,
                  .address = view.address,
                  .id = view.id.value,
                  .votes = group.Find(view.id) != nullptr,
                  .listed = group.Names(view.id),
                  .has_sound_data = view.healthy && !view.old_copy,
                  .promotable = view.priority > 0 && view.healthy && !view.old_copy,
                  .position = {view.position.epoch.number, view.position.index}};
  if (view.role == replication::Role::kMaster) {
    facts.master = view.name;
    facts.master_address = view.address;
  } else if (view.linked) {
    facts.master = view.master;
    if (const replication::Member* master = group.Find(view.master))
      facts.master_address = master->address;
  }
  // Leave the group's fields unset until the log has two records. The first record only begins an
  // epoch, and the second names the members.
  if (view.position.index < 2) return facts;
  facts.lineage = view.lineage.value;
  facts.origin = OriginOf(view.lineage);
  facts.founded_ms = group.policy ? group.policy->founded_ms : 0;
  facts.strict = group.Is(replication::Mode::kStrict);
  for (const replication::Member& member : group.everybody())
    facts.members.push_back({member.name, member.address, !group.IsReader(member.id)});
  facts.members_version = group.version;
  facts.recovery = group.recovery.number;
  return facts;
}

NodeFacts ToNodeFacts(const replication::ReplicatorStatus& member,
                      const sentinel::Status& sentinel) {
  NodeFacts facts = ToNodeFacts(member.view);
  // Report the master's address as this node dials it. It differs from the master's own address if
  // the connection goes through a tunnel or proxy.
  if (facts.has_master()) facts.master_address = member.master_address;
  facts.syncing = member.syncing;
  facts.chained = !member.view.relay.empty();
  facts.retired = member.view.old_copy;
  facts.watched = sentinel.watched;
  facts.witnessed = sentinel.witnessed;
  for (const auto& [replica, progress] : member.replicas) {
    if (progress.linked) facts.replicas.push_back(replica.address);
  }
  return facts;
}

void ApplyRoute(const NodeRoute& route, replication::Options& options) {
  options.await_witness = options.policy.mode == replication::Mode::kAvailable;
  options.refusal_when_alone = route.refusal_when_alone;
  if (!route.accepts_calls) options.autopilot.reset();
}

void ApplyRoute(const NodeRoute& route, sentinel::Options& options) {
  options.join = route.seeds;
  if (route.may_chain) options.upstream = route.operators_seed;
  if (!options.asks_for_takeovers()) return;
  options.initial_master = route.initial_master;
  options.awaited_master = route.awaited_master;
}

uint64_t LineageTagOf(const NodeRoute& route, bool restored) {
  if (route.seeds.empty()) return static_cast<uint64_t>(route.origin);
  // The tag records in a new group's replication ID where the first data came from, so only a node
  // that founds a group needs a tag. A node with seeds (addresses to join) founds a group only if
  // its data were restored from a backup.
  return restored ? static_cast<uint64_t>(Origin::kBackup) : 0;
}

}  // namespace vigil
