// MasterCore: tracks a master's replicas during one epoch: which records each replica holds, what
// is committed, and whether enough replicas are reachable.
//
//   commit = the greatest index of the master's own epoch that a quorum holds
//            (during a membership change: a quorum of both the old and the new voters)
//
// A node "holds" a record once it has handed the record to the operating system. The master counts
// itself by the same standard. An acknowledgement counts only if it is from this epoch and from a
// "formed" member, which is one that has lost nothing that it acknowledged. Records of older epochs
// commit together with the first record of this epoch. Before that they can be lost even if a
// quorum holds them (Raft, section 5.4.2).
//
// Read replicas and joining nodes are tracked too. They do not count until a configuration makes
// them members. From then on, their earlier acknowledgements in this epoch also count.
//
// Pure. Thread-compatible.
#ifndef VIGIL_REPLICATION_CORE_MASTER_CORE_H_
#define VIGIL_REPLICATION_CORE_MASTER_CORE_H_

#include <cstdint>
#include <map>
#include <vector>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "replication/core/in_sync_replicas.h"
#include "replication/core/read_index.h"
#include "replication/core/unreplicated.h"
#include "replication/protocol/commit_point.h"
#include "replication/protocol/configuration.h"
#include "replication/protocol/fill_window.h"
#include "replication/protocol/message.h"

namespace vigil::replication {

struct ReplicaProgress {
  bool linked = false;
  bool formed = false;       // True if the replica is formed, and not in a full sync or a rewind.
  bool memory_only = false;  // True if the replica has no directory.
  uint64_t held = 0;
  uint64_t durable = 0;
  // The index that the replica must reach to count as caught up: the commit index at the time when
  // it became formed. The target is fixed, because a distant replica may never reach the current
  // commit index.
  uint64_t caught_up_at = 0;
  // The newest index that this replica was among the first to acknowledge (see QuickReplicas).
  uint64_t first_at = 0;
  MonoTime heard;  // When the replica was last heard from.
  // The number of streams that the replica has opened since it last made progress or was up to
  // date.
  int fruitless_streams = 0;
  MonoTime linked_at;
  bool starved = false;  // ReplicaAck::starved. It is also true before a stream's first ack.
  bool in_sync = false;  // See InSyncReplicas.

  // True if at least one whole stream delivered nothing. The count includes the current stream.
  bool streams_fail() const { return fruitless_streams >= 2; }
};

class MasterCore {
 public:
  // `first_index` is the index of the epoch record. `bytes` is the number of bytes that writers had
  // appended before that record. Every member counts as heard from at `now`, so that a new master
  // is not considered isolated before any replica could connect.
  MasterCore(const Configuration& configuration, NodeId self, const Epoch& epoch,
             uint64_t first_index, MonoTime now, uint64_t bytes = 0);

  // Call this when `configuration` has been appended to the log. Returns true if the commit index
  // moved.
  bool SetConfiguration(const Configuration& configuration, MonoTime now);

  // OnLocalHeld and OnAck return true if the commit index moved.
  bool OnLocalHeld(uint64_t held);
  bool OnAck(NodeId from, const ReplicaAck& ack, MonoTime now);

  void OnLocalDurable(uint64_t durable);
  // See Unreplicated::OnAppended.
  void OnAppended(uint64_t last, uint64_t bytes, MonoTime now);
  // See InSyncReplicas::Expect, InSyncReplicas::OnLog and InSyncReplicas::OnTick.
  void ExpectReplicas(const std::vector<NodeId>& nodes, MonoTime now) {
    in_sync_.Expect(nodes, now);
  }
  void OnAwaited(uint64_t last, uint64_t awaited, MonoTime now);
  std::vector<NodeId> ExcludeLaggingReplicas(MonoTime now);
  // See InSyncReplicas::OnPaused.
  void ExtendInSyncWaits(absl::Duration pause, MonoTime now) { in_sync_.OnPaused(pause, now); }
  // Returns how many bytes of fills may be held. That is zero while a replica's lag is measured.
  uint64_t HeldFillBytesMax() const {
    return in_sync_.MeasuresLag() ? 0 : fill_window_.held_bytes_max();
  }
  // Registers a replica's new stream. If `continues` is true, no resync is needed and a formed
  // replica stays formed. Otherwise the replica counts as unformed until it reports otherwise on
  // this stream.
  void OnLinked(NodeId id, MonoTime now, bool continues = false);
  // Notes that `id`, which is this node or a linked replica, has no directory (CommitPoint::stored).
  void SetMemoryOnly(NodeId id);
  // Updates `fruitless_streams` after OnLinked(), to detect a network that accepts connections but
  // delivers no records. The count starts over if the replica is not `formed`, or if its previous
  // stream began less than `patience` ago. Such a short stream did not time out, but ended for
  // another reason, such as the replica's full disk.
  void CountStream(NodeId id, bool formed, absl::Duration patience, MonoTime now);
  // Records that a replica's stream has closed. `silent` is true if the stream timed out. The
  // replica may then still be up, and counts for GoodReplicas() until `max_lag` has passed.
  void OnUnlinked(NodeId id, bool silent = false);
  // Like OnUnlinked() for a silent stream, but see InSyncReplicas::OnReconnecting.
  void OnReconnecting(NodeId id, MonoTime now);

  // Treats each replica that was heard from within the last `silence` as heard from at `now`.
  void RefreshRecentHeartbeats(absl::Duration silence, MonoTime now);

  // Subtracts `pause`, during which this node could hear nobody, from each replica's silence.
  void DiscountSilence(absl::Duration pause, MonoTime now);

  // True if the master and the members heard from within `timeout` do not form a quorum.
  bool IsIsolated(MonoTime now, absl::Duration timeout) const;

  // True if the master and the members with working streams form a quorum.
  bool StreamsToQuorum() const;
  // True if a quorum of other members has been heard from within `timeout`, but receives no records
  // despite reconnecting. These members could elect a new master by themselves.
  bool StreamsFailToMajority(MonoTime now, absl::Duration timeout) const;

  // Returns the replicas that acknowledged the newest records first, as many as the master needs
  // for a quorum. The result is empty if too few are reachable, and during a membership change.
  std::vector<NodeId> QuickReplicas() const;

  // Returns the number of good replicas, as Redis calls them: formed members that are not in a sync
  // and were heard from within `max_lag`.
  int GoodReplicas(MonoTime now, absl::Duration max_lag) const;
  void CountReadReplicasAsGood() { all_may_be_good_ = true; }

  // Returns the last index that the replica `id` has acknowledged in this epoch.
  uint64_t HeldBy(NodeId id) const;
  bool Votes(NodeId id) const { return configuration_.Find(id) != nullptr; }
  uint64_t local_durable() const { return local_durable_; }

  // Returns the reads that wait for a ReadIndex round.
  ReadIndex& reads() { return reads_; }

  const Epoch& epoch() const { return point_.epoch; }
  // Returns the commit index, which is 0 until the epoch record is committed.
  uint64_t commit() const { return point_.index; }
  const CommitPoint& commit_point() const { return point_; }
  const UnreplicatedFrom& unreplicated() const { return unreplicated_.from(); }
  // Returns the progress of all other members, and of the connected non-members.
  const std::map<NodeId, ReplicaProgress>& replicas() const { return replicas_; }

 private:
  bool Recompute();
  void RestartFillWindow();
  void ForgetStream(NodeId id);
  void CopyInSyncState(NodeId id);
  int Holders(uint64_t index) const;  // Counts the voting replicas that hold `index`.
  uint64_t OfThisEpoch(uint64_t index) const;

  const NodeId self_;
  Configuration configuration_;
  const uint64_t first_index_;
  bool all_may_be_good_ = false;
  bool memory_only_ = false;
  uint64_t local_held_ = 0;
  uint64_t local_durable_ = 0;
  CommitPoint point_;
  Unreplicated unreplicated_;
  MonoTime now_;  // The time of the last event that can lead to a commit.
  FillWindow fill_window_{now_};
  ReadIndex reads_;
  InSyncReplicas in_sync_{first_index_};
  std::map<NodeId, ReplicaProgress> replicas_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_MASTER_CORE_H_
