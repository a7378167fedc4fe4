// StatusSnapshot: the state of the member, for the rest of the node to read at any moment.
// StatusPublisher writes it.
//
// Thread-safe. The snapshot uses only its own lock, so readers are never blocked by a busy or
// hanging replicator.
#ifndef VIGIL_REPLICATION_STATUS_SNAPSHOT_H_
#define VIGIL_REPLICATION_STATUS_SNAPSHOT_H_

#include <array>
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
  // The address of the master of `view.epoch`, if known.
  std::string master_address;
  bool settled_master = false;  // True on a master whose role may be reported to the application.
  bool isolated = false;
  bool stalled = false;  // True on a master whose records have waited too long for a commit.
  int good_replicas = 0;
  bool in_sync = false;          // On a replica: see ReplicaCore::in_sync.
  bool syncing = false;          // True during a full sync or a rewind.
  uint64_t master_last = 0;      // On a replica: the last known end of the master's log.
  uint64_t missing_records = 0;  // On a master: the number of records lost in the failover.
  ReplicaCounters counters;
  bool chained = false;  // the log comes from another replica
  DroppedCounters dropped;
  std::string refusal;  // why the master refuses this node; or empty
  std::string reason;   // The reason for the last change of role.
  // On a master: the other members, plus the connected read replicas and joining nodes. On a
  // replica: the nodes chained to it.
  std::vector<std::pair<Member, ReplicaProgress>> replicas;
  std::string change_waits_for;  // why a change of members has not begun yet
  bool strict = true;            // True if the group guarantees that quorum writes survive.
  CheckReport check = {};
  std::vector<UpgradeHold> upgrade_holds = {};
  bool all_keep_intents = true;  // See MasterRole.
};

// The values that decide whether a write is admitted. They are read together, so that they are
// consistent.
struct WriteTerms {
  Epoch epoch;  // The epoch in which this node accepts writes, or {} if it accepts none.
  UnreplicatedFrom unreplicated;
  int good_replicas = 0;
  int replicas_needed = 0;      // min_replicas_to_write
  bool lacks_replicas = false;  // True if there are too few good replicas.
  bool strict = true;           // True if the group guarantees that quorum writes survive.
  bool all_keep_intents = true;
};

class StatusSnapshot {
 public:
  explicit StatusSnapshot(int replicas_needed) { SetReplicasNeeded(replicas_needed); }

  // --- Called from any thread.
  // Returns the view as of the core's last step, but with the position of a log that ends at
  // `last_index`.
  MemberView ViewAt(uint64_t last_index) const;
  LogEnd EndAt(uint64_t last_index) const;
  ReplicatorStatus status() const;
  History history() const;
  LogFacts log_facts() const;
  // Called for every write. Takes the lock only if it races with an update.
  WriteTerms write_terms() const {
    WriteTerms terms;
    if (!terms_.TryLoad(terms)) AwaitTerms(terms);
    return terms;
  }
  CommitPoint commit_point() const;
  EndedEpoch ended_epoch() const;
  FollowedLog followed() const;
  bool isolated() const { return isolated_; }
  // Takes effect in write_terms() immediately, before the core has received the new options.
  void SetReplicasNeeded(int replicas);
  // See the Replicator methods of the same names.
  uint64_t switches() const { return switches_; }
  uint64_t epoch_id() const { return epoch_id_.value; }
  bool Shares(uint64_t epoch_id, uint64_t index) const;
  MonoTime fresh_as_of() const { return {fresh_as_of_ns_}; }
  MonoTime confirmed_at() const {
    return is_sole_member_ ? MonoTime::InfiniteFuture() : fresh_as_of();
  }
  bool has_caught_up() const { return has_caught_up_ || fresh_as_of_ns_ != 0; }
  void NoteCaughtUp() { has_caught_up_ = true; }
  void RaiseFreshness(MonoTime as_of) {
    int64_t known = fresh_as_of_ns_;
    while (as_of.ns > known && !fresh_as_of_ns_.compare_exchange_weak(known, as_of.ns)) continue;
  }
  // Sets MemberView::application_healthy. Returns true if the value changed.
  bool SetApplicationHealthy(bool healthy) {
    return application_healthy_.exchange(healthy) != healthy;
  }
  bool application_healthy() const { return application_healthy_; }

  // --- Called only by the thread that runs the core.
  // `master` is nullptr on a replica. Returns the previous commit point.
  CommitPoint SetCommitPoint(const CommitPoint& now, const MasterCore* master,
                             const FollowedLog& followed = {});
  // Records that this node is no longer master.
  void EndEpoch();
  // Sets whether this master is an interim one, which takes no writes. Call this before setting the
  // commit point of a new epoch, because that admits writers.
  void SetInterim(bool interim) { interim_ = interim; }
  void SetHistory(const History& history);
  // Call this before and after a full sync or a rewind replaces the data.
  void CountSwitch();
  struct Changes {
    bool role = false;   // Something changed that matters to a role subscriber or a sentinel.
    bool log = false;    // log_facts() has changed
    bool check = false;  // The set of nodes whose data differ changed, or this node was repaired.
  };
  // Stores a new status and returns what changed. `reason` is stored only if Changes::role is true.
  Changes SetStatus(ReplicatorStatus status, const std::string& reason, const History& history);

 private:
  void AwaitTerms(WriteTerms& terms) const;
  void StoreTerms() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void StoreEpochId() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  mutable Mutex mu_;
  SeqLock<WriteTerms> terms_;  // written under mu_, read without it
  int replicas_needed_ ABSL_GUARDED_BY(mu_) = 0;
  ReplicatorStatus status_ ABSL_GUARDED_BY(mu_);
  History history_ ABSL_GUARDED_BY(mu_);
  // On a replica, `index` is the master's commit index and `epoch` is {}.
  CommitPoint commit_point_ ABSL_GUARDED_BY(mu_);
  UnreplicatedFrom unreplicated_ ABSL_GUARDED_BY(mu_);
  uint64_t durable_as_master_ ABSL_GUARDED_BY(mu_) = 0;
  EndedEpoch ended_ ABSL_GUARDED_BY(mu_);
  FollowedLog followed_ ABSL_GUARDED_BY(mu_);
  std::atomic<bool> isolated_{false};
  std::atomic<bool> interim_{false};
  std::atomic<bool> is_sole_member_{false};
  std::atomic<bool> application_healthy_{true};
  std::atomic<bool> has_caught_up_{false};
  std::atomic<uint64_t> switches_{0};
  std::atomic<int64_t> fresh_as_of_ns_{0};
  // Every Get reads this value, so it shares no cache line with what each write changes.
  struct {
    std::array<char, 64> before{};
    std::atomic<uint64_t> value{0};
    std::array<char, 64> after{};
  } epoch_id_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_STATUS_SNAPSHOT_H_
