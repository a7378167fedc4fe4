// CommitPoint: how far a group has replicated its master's log.
#ifndef VIGIL_REPLICATION_PROTOCOL_COMMIT_POINT_H_
#define VIGIL_REPLICATION_PROTOCOL_COMMIT_POINT_H_

#include <array>
#include <cstdint>

#include "replication/protocol/configuration.h"
#include "replication/protocol/position.h"

namespace vigil::replication {

// All indexes are in the master's log. Acknowledgements of older epochs do not
// count. Invariant: durable <= index; held_by falls from left to right.
struct CommitPoint {
  Epoch epoch;           // that this node is master of; {}: none
  uint64_t index = 0;    // held by C members; 0: no record of this epoch is
  uint64_t durable = 0;  // synced by C members; 0: likewise
  int replicas = 0;      // members other than the master
  // held_by[n - 1]: the index that n of these replicas hold.
  std::array<uint64_t, kMembersMax - 1> held_by{};

  friend bool operator==(const CommitPoint&, const CommitPoint&) = default;
};

// How far a replica has come in the log of its master.
struct FollowedLog {
  Epoch epoch;  // of that master; {}: this node has no stream, or is in a resync
  uint64_t last = 0;
  uint64_t commit = 0;
  // What this node and the master hold is committed (protocol.md, "Acknowledgement").
  bool completes_quorum = false;

  // False: not known from this alone.
  bool Has(const Position& record) const {
    return epoch && epoch == record.epoch && record.index <= last;
  }
  bool HasCommitted(const Epoch& in, uint64_t index) const {
    return epoch && epoch == in && index <= commit;
  }
};

// How far an epoch had come when this node ceased to be its master.
struct EndedEpoch {
  CommitPoint group;
  uint64_t durable = 0;  // synced by this node
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_PROTOCOL_COMMIT_POINT_H_
