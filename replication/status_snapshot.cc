#include "replication/status_snapshot.h"

#include <tuple>

namespace vigil::replication {
namespace {

auto Noticeable(const ReplicatorStatus& s) {
  const MemberView& v = s.view;
  return std::tie(v.role, v.epoch, v.master, v.linked, v.promise, v.lineage, v.formed, v.exact,
                  v.healthy, v.old_copy, v.history_epoch, v.configuration, s.settled_master,
                  s.isolated, s.refusal, v.interim, v.preferred, v.drain, v.observer, v.damaged,
                  v.caught_up, s.stalled);
}

auto OfTheLog(const ReplicatorStatus& s) {
  return std::tie(s.syncing, s.counters.full_syncs, s.counters.rewinds);
}

auto OfChecks(const ReplicatorStatus& s) {
  return std::pair(DifferingCopies(s.check), s.counters.repairs);
}

bool IsSoleMember(const MemberView& view) {
  const Configuration& group = view.configuration;
  return group.size() == 1 && !group.joint() &&
         (view.role == Role::kMaster || (group.Find(view.id) != nullptr && view.master.empty()));
}

}  // namespace

MemberView StatusSnapshot::ViewAt(uint64_t last_index) const {
  MutexLock lock(mu_);
  MemberView view = status_.view;
  view.position = history_.PositionAt(last_index);
  view.application_healthy &= application_healthy_;
  return view;
}

LogEnd StatusSnapshot::EndAt(uint64_t last_index) const {
  MutexLock lock(mu_);
  return {status_.view.lineage, history_.EpochAt(last_index), last_index};
}

ReplicatorStatus StatusSnapshot::status() const {
  MutexLock lock(mu_);
  ReplicatorStatus status = status_;
  status.view.application_healthy &= application_healthy_;
  return status;
}

History StatusSnapshot::history() const {
  MutexLock lock(mu_);
  return history_;
}

LogFacts StatusSnapshot::log_facts() const {
  MutexLock lock(mu_);
  // A reader uses `generation` and `replacing` to detect that the log was replaced during its read.
  // `replacing` is set before a sync can replace the log, and is cleared only when the new log's
  // history is published. Resuming an interrupted full sync also changes the generation, because a
  // read of the old log may have begun during the interruption.
  const ReplicaCounters& syncs = status_.counters;
  return {.generation = syncs.full_syncs + syncs.resumed_full_syncs + syncs.rewinds,
          .replacing = status_.syncing,
          .history = history_,
          .commit = commit_point_.index};
}

[[gnu::noinline]] void StatusSnapshot::AwaitTerms(WriteTerms& terms) const {
  MutexLock lock(mu_);
  terms_.TryLoad(terms);
}

void StatusSnapshot::StoreTerms() {
  terms_.Store({.epoch = interim_ ? Epoch{} : commit_point_.epoch,
                .unreplicated = unreplicated_,
                .good_replicas = status_.good_replicas,
                .replicas_needed = replicas_needed_,
                .lacks_replicas = status_.good_replicas < replicas_needed_,
                .strict = status_.strict,
                .all_keep_intents = status_.all_keep_intents});
}

void StatusSnapshot::SetReplicasNeeded(int replicas) {
  MutexLock lock(mu_);
  replicas_needed_ = replicas;
  StoreTerms();
}

CommitPoint StatusSnapshot::commit_point() const {
  MutexLock lock(mu_);
  return commit_point_;
}

EndedEpoch StatusSnapshot::ended_epoch() const {
  MutexLock lock(mu_);
  return ended_;
}

FollowedLog StatusSnapshot::followed() const {
  MutexLock lock(mu_);
  return followed_;
}

CommitPoint StatusSnapshot::SetCommitPoint(const CommitPoint& now, const MasterCore* master,
                                           const FollowedLog& followed) {
  MutexLock lock(mu_);
  followed_ = followed;
  if (commit_point_.epoch && now.epoch != commit_point_.epoch)
    ended_ = {commit_point_, durable_as_master_};
  if (master != nullptr) {
    unreplicated_ = master->unreplicated();
    durable_as_master_ = master->local_durable();
  }
  // A write that has stopped waiting for a replica must not find that replica reported as in sync.
  if (now.in_sync != commit_point_.in_sync || now.epoch != commit_point_.epoch) {
    for (auto& [member, progress] : status_.replicas) {
      progress.in_sync = master != nullptr && master->replicas().contains(member.id) &&
                         master->replicas().at(member.id).in_sync;
    }
  }
  const CommitPoint before = std::exchange(commit_point_, now);
  StoreTerms();
  return before;
}

void StatusSnapshot::EndEpoch() {
  MutexLock lock(mu_);
  commit_point_.epoch = {};
  StoreTerms();
}

void StatusSnapshot::SetHistory(const History& history) {
  MutexLock lock(mu_);
  history_ = history;
  StoreEpochId();
}

void StatusSnapshot::CountSwitch() {
  MutexLock lock(mu_);
  ++switches_;
  StoreEpochId();
}

void StatusSnapshot::StoreEpochId() {
  const uint64_t id = switches_ % 2 == 0 ? IdOf(history_.last_epoch()) : kNoEpochId;
  if (epoch_id_.value != id) epoch_id_.value = id;
}

bool StatusSnapshot::Shares(uint64_t epoch_id, uint64_t index) const {
  MutexLock lock(mu_);
  return history_.Shares(epoch_id, index);
}

StatusSnapshot::Changes StatusSnapshot::SetStatus(ReplicatorStatus status,
                                                  const std::string& reason,
                                                  const History& history) {
  is_sole_member_ = IsSoleMember(status.view);
  isolated_ = status.isolated;
  MutexLock lock(mu_);
  const Changes changes{.role = Noticeable(status) != Noticeable(status_),
                        .log = OfTheLog(status) != OfTheLog(status_),
                        .check = OfChecks(status) != OfChecks(status_)};
  status.reason = changes.role ? reason : std::move(status_.reason);
  status_ = std::move(status);
  history_ = history;
  StoreEpochId();
  StoreTerms();
  return changes;
}

}  // namespace vigil::replication
