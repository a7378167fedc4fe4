// What others learn from the replicator after each step of its core.
#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "absl/algorithm/container.h"
#include "replication/replicator.h"

namespace vigil::replication {

void Replicator::PublishCommit() {
  const MasterCore* leader = core_.leader();
  const CommitPoint now = leader != nullptr
                              ? leader->commit_point()
                              : CommitPoint{.index = core_.commit()};
  // A new epoch voids what callers asked for. Reset that before the epoch is
  // published: callers that see it ask again.
  const bool other_epoch = now.epoch != published_.commit_point().epoch;
  if (other_epoch) held_asked_ = feed_marks_.sync = 0;
  const CommitPoint before = published_.SetCommitPoint(now, leader);
  if (leader != nullptr) {
    AwaitDisk(*leader);
    ChooseQuick(*leader);
  }
  if (now == before) return;
  feed_marks_.commit = now.index;
  const bool commits = other_epoch || now.index != before.index;
  if (other_epoch || IsAsked(before, now)) {
    commit_moved_.Notify();
  } else if (commits) {
    commit_moved_.Notify(before.index, now.index);
  } else {
    return;
  }
  TellFollowers();
}

// Each acknowledgement also brings a look at the disk's progress. So the disk
// wakes the thread only if a commit waits for it and nothing else. What it has
// done before that, the same turn must look at.
void Replicator::AwaitDisk(const MasterCore& leader) {
  if (engine_.memory_only()) return;
  const CommitPoint& now = leader.commit_point();
  const bool last = now.replicas == 0 ||
                    now.held_by[0] > std::max<uint64_t>(now.index, told_.held);
  engine_.SetProgressWakeups(last);
  disk_ahead_ = last && engine_.persisted_index() != told_.held;
}

void Replicator::ChooseQuick(const MasterCore& leader) {
  const std::vector<NodeId> replicas = leader.QuickReplicas();
  std::vector<LinkId> quick;
  for (const auto& [link, follower] : core_.replica_links()) {
    if (absl::c_linear_search(replicas, follower.id)) quick.push_back(link);
  }
  if (quick == quick_) return;
  quick_ = std::move(quick);
  links_.SetQuick(quick_);
}

// Acknowledgements that complete no quorum are half of all. They wake only
// callers who asked for them.
bool Replicator::IsAsked(const CommitPoint& before,
                         const CommitPoint& now) const {
  if (now.durable != before.durable && feed_marks_.sync > before.durable)
    return true;
  const uint64_t asked = held_asked_;
  for (size_t i = 0; i < now.held_by.size(); ++i) {
    if (now.held_by[i] != before.held_by[i] && asked > before.held_by[i])
      return true;
  }
  return false;
}

void Replicator::TellFollowers() {
  if (on_log_) on_log_();
}

void Replicator::PublishStatus() {
  if (UpdateStatus()) on_role_();
}

// Returns whether on_role_ must be called.
bool Replicator::UpdateStatus() {
  ReplicatorStatus status{
      .view = core_.ViewAt(engine_.last_index()),
      .master_address = core_.is_master() ? options_.address
                                          : core_.follower().leader().address,
      .settled_master = core_.is_settled_master(),
      .isolated = core_.is_isolated(),
      .good_replicas = core_.good_replicas(),
      .syncing = core_.follower().replacing(),
      .master_last = core_.follower().master_last(),
      .missing_records = core_.missing_records(),
      .full_syncs = core_.follower().full_syncs(),
      .rewinds = core_.follower().rewinds(),
      .resumed_syncs = core_.follower().resumed_syncs(),
      .chained = core_.follower().chained(),
      .dropped = dropped_.counters(),
      .refusal = core_.follower().refusal()};
  if (const MasterCore* leader = core_.leader()) {
    // To the sentinels its disk has failed, so they promote another member.
    if (disk_watch_.Hangs(2 * options_.link_timeout))
      status.view.healthy = false;
    std::map<NodeId, Member> names;
    for (const auto& [link, follower] : core_.replica_links())
      names[follower.id] = follower;
    for (const Member& member : core_.configuration().everybody())
      names[member.id] = member;
    for (const auto& [id, progress] : leader->replicas()) {
      if (names.contains(id)) status.replicas.emplace_back(names[id], progress);
    }
    status.change_waits_for = core_.change_waits_for();
  }
  for (const auto& [link, follower] : core_.relay().followers())
    status.replicas.emplace_back(follower.member, follower.progress);
  told_settled_ = status.settled_master;
  const StatusSnapshot::Changes changes =
      published_.SetStatus(std::move(status), role_reason_,
                           core_.state().history, core_.lacks_replicas());
  if (changes.log) TellFollowers();
  return changes.role;
}

}  // namespace vigil::replication
