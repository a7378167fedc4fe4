// Converts between the application's form of a position and the replicator's.
#ifndef VIGIL_INTERNAL_WRITE_LOG_POSITION_H_
#define VIGIL_INTERNAL_WRITE_LOG_POSITION_H_

#include "absl/status/status.h"
#include "replication/protocol/position.h"
#include "vigil/operation.h"

namespace vigil {

inline Epoch EpochOf(const LogPosition& position) {
  return {position.epoch, NodeId{position.leader}};
}
inline Position ToPosition(const LogPosition& position) {
  return {EpochOf(position), position.index};
}
inline LogPosition ToLogPosition(const Position& position) {
  return {position.epoch.number, position.epoch.leader.value, position.index};
}

// For the epoch of a caller's position. No log has an epoch without a leader, so the caller would
// otherwise be told that its write is lost.
inline absl::Status CheckHasLeader(const Epoch& epoch) {
  if (!epoch || epoch.leader) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "the position has no leader: use one that a write, a read or a Watch has returned");
}

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_LOG_POSITION_H_
