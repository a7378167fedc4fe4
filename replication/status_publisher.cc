#include "replication/status_publisher.h"

#include <map>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"

namespace vigil::replication {
namespace {

// Returns the nodes that follow this node, and on a master also the disconnected members, each with
// its replication progress.
std::vector<std::pair<Member, ReplicaProgress>> ReplicasOf(const ReplicationCore& core) {
  std::vector<std::pair<Member, ReplicaProgress>> replicas;
  if (const MasterCore* master = core.master()) {
    std::map<NodeId, Member> names;
    for (const auto& [link, replica] : core.replica_links()) names[replica.id] = replica;
    for (const Member& member : core.configuration().everybody()) names[member.id] = member;
    for (const auto& [id, progress] : master->replicas()) {
      if (names.contains(id)) replicas.emplace_back(names[id], progress);
    }
  }
  for (const auto& [link, replica] : core.relay().replicas())
    replicas.emplace_back(replica.member, replica.progress);
  return replicas;
}

}  // namespace

StatusPublisher::StatusPublisher(const Options& options, const engine::Engine& engine, Links& links,
                                 FeedMarks& marks, std::function<void()> on_role,
                                 std::function<void()> on_log)
    : address_(options.address),
      engine_(engine),
      links_(links),
      marks_(marks),
      on_role_(std::move(on_role)),
      on_log_(std::move(on_log)),
      snapshot_(options.min_replicas_to_write),
      waiters_(marks) {}

void StatusPublisher::PublishCommit(const ReplicationCore& core) {
  marks_.master_last = core.replica().master_last();
  const MasterCore* master = core.master();
  marks_.fills.set_bytes_max(master != nullptr ? master->HeldFillBytesMax() : 0);
  const CommitPoint now =
      master != nullptr ? master->commit_point() : CommitPoint{.index = core.commit()};
  // The indexes that writers were waiting for are meaningless in a new epoch. Reset them before
  // publishing the epoch, because writers that see the new epoch register new indexes.
  if (now.epoch != snapshot_.commit_point().epoch) waiters_.ForgetWanted();
  if (master != nullptr) snapshot_.SetInterim(core.is_interim());
  const CommitPoint before = snapshot_.SetCommitPoint(now, master, core.followed());
  if (master != nullptr) RankLinks(core);
  if (now == before) return;
  marks_.commit = now.index;
  if (waiters_.Notify(before, now)) NotifyLog();
}

void StatusPublisher::RankLinks(const ReplicationCore& core) {
  const std::vector<NodeId> replicas = core.master()->QuickReplicas();
  std::vector<LinkId> quick, non_voters, out_of_sync;
  for (const auto& [link, replica] : core.replica_links()) {
    if (absl::c_linear_search(replicas, replica.id)) quick.push_back(link);
    if (!core.master()->Votes(replica.id)) non_voters.push_back(link);
    if (!core.master()->replicas().at(replica.id).in_sync) out_of_sync.push_back(link);
  }
  if (out_of_sync != out_of_sync_) {
    out_of_sync_ = std::move(out_of_sync);
    links_.SetOutOfSync(out_of_sync_);
  }
  if (non_voters != non_voters_) {
    non_voters_ = std::move(non_voters);
    links_.SetNonVoters(non_voters_);
  }
  if (quick == quick_) return;
  quick_ = std::move(quick);
  links_.SetQuick(quick_);
}

void StatusPublisher::PublishRound(uint64_t round) {
  marks_.round = round;
  if (round != 0) links_.SendToVotersNow();
}

void StatusPublisher::NotifyLog() const {
  if (on_log_) on_log_();
}

void StatusPublisher::EndEpoch() {
  snapshot_.EndEpoch();
  waiters_.moved().Notify();
}

void StatusPublisher::PublishStatus(const ReplicationCore& core, const DroppedCounters& dropped) {
  if (UpdateStatus(core, dropped)) on_role_();
}

// Returns whether on_role_ must be called.
bool StatusPublisher::UpdateStatus(const ReplicationCore& core, const DroppedCounters& dropped) {
  const ReplicaCore& replica = core.replica();
  ReplicatorStatus status{
      .view = core.ViewAt(engine_.last_index()),
      .master_address = core.is_master() ? address_ : replica.master().master_address,
      .settled_master = core.is_settled_master(),
      .isolated = core.is_isolated(),
      .stalled = core.is_stalled(),
      .good_replicas = core.good_replicas(),
      .in_sync = replica.in_sync(),
      .syncing = replica.replacing(),
      .master_last = replica.master_last(),
      .missing_records = core.missing_records(),
      .counters = replica.counters(),
      .chained = replica.chained(),
      .dropped = dropped,
      .refusal = core.is_master() ? "" : replica.refusal(),
      .replicas = ReplicasOf(core),
      .change_waits_for = core.change_waits_for(),
      .strict = core.is_strict(),
      .check = replica.self_check().report(),
      .upgrade_holds = core.upgrade_holds(),
      .all_keep_intents = core.all_keep_intents()};
  // Report a hanging disk like a failed disk, so that the sentinels promote another member.
  if (core.is_master() && disk_hangs_) status.view.healthy = false;
  // Report a full disk as an unhealthy application, which makes this member the last choice for
  // master. This also applies to an interim master, which was promoted only to pass on its newer
  // data and must hand over. CoreDriver::WatchDisk handles an ordinary master.
  if (!core.is_master() || core.is_interim())
    status.view.application_healthy &= engine_.shortage().ok();
  // A node is normally marked as caught up when it persists that it has the master's log
  // (MemberState::formed). A node that cannot reach the master and follows another replica instead
  // never persists that, so mark it here.
  if (status.view.caught_up && !status.view.relay.empty()) snapshot_.NoteCaughtUp();
  reported_settled_ = status.settled_master;
  // If the disk failed while a sync was switching to new data, the core has the history of a log
  // that was never installed. Keep the last published history, which matches the log that
  // subscribers read.
  const bool has_failed = !core.is_master() && !status.view.healthy;
  const StatusSnapshot::Changes changes = snapshot_.SetStatus(
      std::move(status), role_reason_, has_failed ? snapshot_.history() : core.state().history);
  if (changes.log) NotifyLog();
  return changes.role || changes.check;
}

}  // namespace vigil::replication
