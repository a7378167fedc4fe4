// CommitPoint: how far a group has replicated its master's log.
#ifndef VIGIL_REPLICATION_PROTOCOL_COMMIT_POINT_H_
#define VIGIL_REPLICATION_PROTOCOL_COMMIT_POINT_H_

#include <array>
#include <cstdint>

#include "replication/protocol/configuration.h"
#include "replication/protocol/position.h"

namespace vigil::replication {

// All indexes refer to the master's log. A node "holds" a record once it has handed the record to
// the operating system. Acknowledgements from older epochs do not count.
// Invariants: durable <= stored <= index, and held_by is in descending order.
struct CommitPoint {
  Epoch epoch;         // The epoch in which this node is master, or {} if it is not master.
  uint64_t index = 0;  // The last index that a quorum holds, or 0 if that is before this epoch.
  // The last index that a quorum has synced, or 0 if that is before this epoch.
  uint64_t durable = 0;
  // Like `durable`, but a member without a directory counts for the records that it holds.
  uint64_t stored = 0;
  int replicas = 0;  // The number of members other than the master.
  // held_by[n - 1] is the highest index that at least n voting replicas hold.
  std::array<uint64_t, kMembersMax - 1> held_by{};
  // Every in-sync replica has applied the log up to this index. It advances only as far as writes
  // have asked for (Awaited::in_sync).
  uint64_t in_sync = 0;
  uint64_t fill_window = 0;  // FillWindow::bytes().
  // The nodes to which the master sends its log: the other members, and the linked nodes without a vote.
  uint64_t followers = 0;

  friend bool operator==(const CommitPoint&, const CommitPoint&) = default;
};

// A replica's progress in its master's log.
struct FollowedLog {
  Epoch epoch;  // The master's epoch, or {} if this node has no stream or is resyncing.
  uint64_t last = 0;
  uint64_t commit = 0;
  // True if this node and the master together form a quorum, so that any record that both hold is
  // committed (protocol.md, "Acknowledgement").
  bool completes_quorum = false;

  // True if the log certainly has `record`. False is inconclusive, because only the current epoch
  // is considered.
  bool Has(const Position& record) const {
    return epoch && epoch == record.epoch && record.index <= last;
  }
  bool HasCommitted(const Epoch& in, uint64_t index) const {
    return epoch && epoch == in && index <= commit;
  }
};

// The replication progress of an epoch at the time when this node stopped being its master.
struct EndedEpoch {
  CommitPoint group;
  uint64_t durable = 0;  // The last index that this node had synced.
};

// What a writer is about to wait for.
struct Awaited {
  uint64_t index = 0;    // The writer's record.
  bool disk = false;     // This node's disk has synced the record.
  bool quorum = false;   // CommitPoint::index.
  bool held = false;     // CommitPoint::held_by.
  bool durable = false;  // CommitPoint::durable or CommitPoint::stored.
  bool in_sync = false;  // CommitPoint::in_sync.
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_COMMIT_POINT_H_
