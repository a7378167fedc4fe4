// MasterCore: a master's view of its replicas, for one epoch: who holds what,
// what is committed, and whether enough of them are in reach.
//
//   commit = the greatest index of the master's own epoch that C members hold
//            (during a change: C of those before it and C of those after it)
//
// Only acknowledgements of this epoch from formed members of the configuration
// count. The master counts itself, too: as holding what it has handed to the
// operating system, and as having synced what it has synced. Records of older
// epochs commit with the first record of this one: on their own they may be
// held by C members and still be lost (Raft, section 5.4.2).
//
// Read replicas and newcomers follow, too. They do not count until a
// configuration makes them members; then what they have acknowledged in this
// epoch counts.
//
// Pure. Thread-compatible.
#ifndef VIGIL_REPLICATION_CORE_MASTER_CORE_H_
#define VIGIL_REPLICATION_CORE_MASTER_CORE_H_

#include <cstdint>
#include <map>
#include <vector>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "replication/core/read_index.h"
#include "replication/core/unreplicated.h"
#include "replication/protocol/commit_point.h"
#include "replication/protocol/configuration.h"
#include "replication/protocol/message.h"

namespace vigil::replication {

struct ReplicaProgress {
  bool linked = false;
  bool formed = false;  // and not in a full sync or a rewind
  uint64_t held = 0;
  uint64_t durable = 0;
  // The commit index when it became formed. With that it has caught up: the
  // present one may always be a little ahead of a distant replica.
  uint64_t caught_up_at = 0;
  // The newest index that it was among the first to hold (QuickReplicas).
  uint64_t first_at = 0;
  MonoTime heard;  // its last sign of life
  // The streams that it has opened since it last received anything, or lacked nothing.
  int fruitless_streams = 0;
  MonoTime linked_at;

  // The present stream is one of them, so at least one whole stream has failed.
  bool streams_fail() const { return fruitless_streams >= 2; }
};

class MasterCore {
 public:
  // `first_index` is the index of the epoch record; `bytes` is what writers had
  // appended before it. Every member counts as heard at `now`, so that a new
  // master is not isolated before anyone could reach it.
  MasterCore(const Configuration& configuration, NodeId self, const Epoch& epoch,
             uint64_t first_index, MonoTime now, uint64_t bytes = 0);

  // `configuration` is in the log now. Returns whether the commit index moved.
  bool SetConfiguration(const Configuration& configuration, MonoTime now);

  // Each returns whether the commit index moved.
  bool OnLocalHeld(uint64_t held);
  bool OnAck(NodeId from, const ReplicaAck& ack, MonoTime now);

  void OnLocalDurable(uint64_t durable);
  // As Unreplicated::OnAppended.
  void OnAppended(uint64_t last, uint64_t bytes, MonoTime now);
  // `continues`: it needs no resync, so a replica that was formed still
  // is. Otherwise it is not formed until it says so on this link.
  void OnLinked(NodeId id, MonoTime now, bool continues = false);
  // Counts the stream that OnLinked() has just added, of a replica that is formed or not. The
  // stream before it counts as failed only if it lasted for `patience`. A replica that gives up
  // sooner has a fault of its own, such as a full disk.
  void CountStream(NodeId id, bool formed, absl::Duration patience, MonoTime now);
  // `silent`: the link was closed because nothing was heard for long. The
  // replica may still be up, and remains a good replica until its lag is too
  // long.
  void OnUnlinked(NodeId id, bool silent = false);

  // Replicas that were heard within `silence` count as heard `now`.
  void ExcuseSilence(absl::Duration silence, MonoTime now);

  // Whether fewer than C members, the master included, gave a sign of life
  // within `timeout`.
  bool IsIsolated(MonoTime now, absl::Duration timeout) const;

  // Whether C members, the master included, have streams on which they can acknowledge records.
  bool StreamsToQuorum() const;
  // Whether C members besides the master gave a sign of life within `timeout`, and yet get no
  // record, however often they dial. They could elect a master without this one.
  bool StreamsFailToMajority(MonoTime now, absl::Duration timeout) const;

  // The replicas that were the first to hold the newest records: as many as a
  // quorum needs besides the master. Empty if fewer are in reach, and during a
  // change of members.
  std::vector<NodeId> QuickReplicas() const;

  // Formed members that are not in a sync and gave a sign of life within
  // `max_lag`: Redis' good replicas.
  int GoodReplicas(MonoTime now, absl::Duration max_lag) const;
  void CountReadReplicasAsGood() { all_may_be_good_ = true; }
  // Whether there are fewer good replicas than `needed`. A new master has
  // `max_lag` to get that many for the first time.
  bool LacksReplicas(int needed, absl::Duration max_lag, MonoTime now);

  // What that replica has acknowledged in this epoch.
  uint64_t HeldBy(NodeId id) const;
  bool Votes(NodeId id) const { return configuration_.Find(id) != nullptr; }
  uint64_t local_durable() const { return local_durable_; }

  // Reads that wait for a round.
  ReadIndex& reads() { return reads_; }

  const Epoch& epoch() const { return point_.epoch; }
  // 0 before the epoch record is committed.
  uint64_t commit() const { return point_.index; }
  const CommitPoint& commit_point() const { return point_; }
  const UnreplicatedFrom& unreplicated() const { return unreplicated_.from(); }
  // The other members, and all other replicas.
  const std::map<NodeId, ReplicaProgress>& replicas() const { return replicas_; }

 private:
  bool Recompute();
  int Holders(uint64_t index) const;  // replicas that vote
  uint64_t OfThisEpoch(uint64_t index) const;

  const NodeId self_;
  Configuration configuration_;
  const uint64_t first_index_;
  const MonoTime begun_;
  bool all_may_be_good_ = false;
  bool had_enough_ = false;  // there were enough good replicas once
  uint64_t local_held_ = 0;
  uint64_t local_durable_ = 0;
  CommitPoint point_;
  Unreplicated unreplicated_;
  ReadIndex reads_;
  std::map<NodeId, ReplicaProgress> replicas_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_MASTER_CORE_H_
