// What a forced recovery would do, as plain values.
#ifndef VIGIL_SENTINEL_PROTOCOL_RECOVERY_H_
#define VIGIL_SENTINEL_PROTOCOL_RECOVERY_H_

#include <string>
#include <vector>

#include "replication/protocol/configuration.h"
#include "replication/protocol/position.h"

namespace vigil::sentinel {

struct RecoveryPlan {
  std::vector<replication::Member> survivors;
  std::vector<std::string> lost;  // names
  std::string master;             // the survivor with the greatest position
  Position position;
  std::string possible_loss;
  Epoch previous;  // of the recovery before; {}: none
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_PROTOCOL_RECOVERY_H_
