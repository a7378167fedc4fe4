// StatusSnapshot: the state of the member, for the rest of the node to read at
// any moment. StatusPublisher writes it.
//
// Thread-safe. Takes no lock but its own, so readers never wait for the
// replicator, whatever that does.
#ifndef VIGIL_REPLICATION_STATUS_SNAPSHOT_H_
#define VIGIL_REPLICATION_STATUS_SNAPSHOT_H_

#include <atomic>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/seq_lock.h"
#include "replication/core/master_core.h"
#include "replication/core/unreplicated.h"
#include "replication/protocol/commit_point.h"
#include "replication/protocol/log_facts.h"
#include "replication/protocol/member_messages.h"
#include "replication/protocol/position.h"
#include "vigil/status.h"

namespace vigil::replication {

struct ReplicatorStatus {
  MemberView view;
  // The master of `view.epoch`, if known.
  std::string master_address;
  bool settled_master = false;  // master, and its epoch record is committed
  bool isolated = false;
  bool stalled = false;  // see ReplicationCore::is_stalled
  int good_replicas = 0;
  bool syncing = false;          // in a full sync or a rewind
  uint64_t master_last = 0;      // replica: the master's log end, as last heard
  uint64_t missing_records = 0;  // master: lost in the failover
  ReplicaCounters counters;
  bool chained = false;  // the log comes from another replica
  DroppedCounters dropped;
  std::string refusal;  // why the master refuses this node; or empty
  std::string reason;   // why the role is what it is
  // On a master: the other members, and the read replicas and newcomers that
  // follow it. On a replica: the nodes that follow it.
  std::vector<std::pair<Member, ReplicaProgress>> replicas;
  std::string change_waits_for;  // why a change of members has not begun yet
  int replicas_needed = 0;       // the min_replicas_to_write that the core has
  bool lacks_replicas = false;   // by that number
  bool strict = true;            // see ReplicationCore::is_strict
  CheckReport check = {};
  std::vector<UpgradeHold> upgrade_holds = {};
};

// What a write must know before it begins, read together so that the values are
// consistent.
struct WriteTerms {
  Epoch epoch;  // that this node takes writes in; {}: none
  UnreplicatedFrom unreplicated;
  int good_replicas = 0;
  int replicas_needed = 0;      // min_replicas_to_write
  bool lacks_replicas = false;  // and the time to get them is over
  bool strict = true;           // quorum writes are kept
};

class StatusSnapshot {
 public:
  explicit StatusSnapshot(int replicas_needed) { SetReplicasNeeded(replicas_needed); }

  // --- Any thread.
  // As of the last step, but with the position of a log that ends at
  // `last_index`.
  MemberView ViewAt(uint64_t last_index) const;
  LogEnd EndAt(uint64_t last_index) const;
  ReplicatorStatus status() const;
  History history() const;
  LogFacts log_facts() const;
  // For every write: takes the lock only if it meets a change.
  WriteTerms write_terms() const {
    WriteTerms terms;
    if (!terms_.TryLoad(terms)) AwaitTerms(terms);
    return terms;
  }
  CommitPoint commit_point() const;
  EndedEpoch ended_epoch() const;
  FollowedLog followed() const;
  bool isolated() const { return isolated_; }
  // Counts for write_terms() at once, before the core has it.
  void SetReplicasNeeded(int replicas);
  // See Replicator.
  uint64_t switches() const { return switches_; }
  MonoTime fresh_as_of() const { return {fresh_as_of_ns_}; }
  bool has_caught_up() const { return has_caught_up_ || fresh_as_of_ns_ != 0; }
  void NoteCaughtUp() { has_caught_up_ = true; }
  // For MemberView. Returns whether it has changed.
  bool SetApplicationHealthy(bool healthy) {
    return application_healthy_.exchange(healthy) != healthy;
  }
  bool application_healthy() const { return application_healthy_; }

  // --- The thread that runs the core.
  // `master` is nullptr on a replica. Returns the previous commit point.
  CommitPoint SetCommitPoint(const CommitPoint& now, const MasterCore* master,
                             const FollowedLog& followed = {});
  // This node is no longer master of any epoch.
  void EndEpoch();
  // Before the commit point of a new epoch, which lets writers in.
  void SetInterim(bool interim) { interim_ = interim; }
  void SetHistory(const History& history);
  // A full sync or a rewind begins to replace the data, or has ended doing so.
  void CountSwitch() { ++switches_; }
  void RaiseFreshness(MonoTime as_of) {
    if (as_of.ns > fresh_as_of_ns_) fresh_as_of_ns_ = as_of.ns;
  }
  struct Changes {
    bool role = false;   // a subscriber to the role, or a sentinel, would notice
    bool log = false;    // log_facts() has changed
    bool check = false;  // other copies differ, or this one is repaired
  };
  // `reason` is kept until the role changes again. Without a change of role it
  // is ignored.
  Changes SetStatus(ReplicatorStatus status, const std::string& reason, const History& history);

 private:
  void AwaitTerms(WriteTerms& terms) const;
  void StoreTerms() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  mutable Mutex mu_;
  SeqLock<WriteTerms> terms_;  // written under mu_, read without it
  int replicas_needed_ ABSL_GUARDED_BY(mu_) = 0;
  ReplicatorStatus status_ ABSL_GUARDED_BY(mu_);
  History history_ ABSL_GUARDED_BY(mu_);
  // On a replica: the master's commit index, in the epoch {}.
  CommitPoint commit_point_ ABSL_GUARDED_BY(mu_);
  UnreplicatedFrom unreplicated_ ABSL_GUARDED_BY(mu_);
  uint64_t durable_as_master_ ABSL_GUARDED_BY(mu_) = 0;
  EndedEpoch ended_ ABSL_GUARDED_BY(mu_);
  FollowedLog followed_ ABSL_GUARDED_BY(mu_);
  std::atomic<bool> isolated_{false};
  std::atomic<bool> interim_{false};
  std::atomic<bool> application_healthy_{true};
  std::atomic<bool> has_caught_up_{false};
  std::atomic<uint64_t> switches_{0};
  std::atomic<int64_t> fresh_as_of_ns_{0};
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_STATUS_SNAPSHOT_H_
