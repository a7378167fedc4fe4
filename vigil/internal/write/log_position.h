// Converts between LogPosition, which the application sees, and the replicator's Position.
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

// Returns kInvalidArgument if `epoch`, which comes from a position that the application supplied,
// has no leader. No log contains such an epoch, so without this check the application would be told
// that its write is lost.
inline absl::Status CheckHasLeader(const Epoch& epoch) {
  if (!epoch || epoch.leader) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "the position has no leader: use one that a write, a read or a Watch has returned");
}

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_LOG_POSITION_H_
