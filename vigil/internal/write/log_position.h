// Converts between the application's form of a position and the replicator's.
#ifndef VIGIL_INTERNAL_WRITE_LOG_POSITION_H_
#define VIGIL_INTERNAL_WRITE_LOG_POSITION_H_

#include "replication/protocol/position.h"
#include "vigil/operation.h"

namespace vigil {

// Its leader may be 0: see Epoch::CompareToNamed.
inline Epoch EpochOf(const LogPosition& position) {
  return {position.epoch, NodeId{position.leader}};
}
inline Position ToPosition(const LogPosition& position) {
  return {EpochOf(position), position.index};
}
inline LogPosition ToLogPosition(const Position& position) {
  return {position.epoch.number, position.epoch.leader.value, position.index};
}

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_LOG_POSITION_H_
