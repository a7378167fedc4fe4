// Decides when a master raises its group's protocol, which is like etcd's cluster version. The
// master first waits for the nodes' rollback windows to end, so that they can still be downgraded
// (protocol.md, "Upgrades").
//
//   protocol of each node   7 7 7    8 7 7    8 8 8    rollback windows end
//   records in the log      ... only formats of protocol 8 ... | configuration: 9 | formats of 9
//
// The protocol is part of the configuration, so it survives restarts and failovers. In every log,
// that configuration precedes all records of the new protocol. Code that writes or sends a new
// format consults engine::FormatGate, which follows the configuration.
//
// Pure.
#ifndef VIGIL_REPLICATION_CORE_UPGRADE_H_
#define VIGIL_REPLICATION_CORE_UPGRADE_H_

#include <cstdint>
#include <vector>

#include "engine/concurrency/clock.h"
#include "replication/protocol/change_request.h"
#include "replication/protocol/configuration.h"
#include "vigil/status.h"

namespace vigil::replication {

// Returns the nodes that keep `group` below the newest protocol that any of `nodes` supports, each
// with the cause. `nodes` are the master and its connected replicas. A disconnected node blocks the
// upgrade, because it may return with any version.
std::vector<UpgradeHold> UpgradeHolds(const Configuration& group,
                                      const std::vector<Follower>& nodes, MonoTime now);

inline bool IsRollbackWindow(const UpgradeHold& hold) {
  return hold.cause == UpgradeHold::Cause::kRollbackWindow;
}

// Returns the protocol that `group` should use now. `newest` is the newest protocol that the master
// supports.
uint32_t DueProtocol(const Configuration& group, uint32_t newest,
                     const std::vector<UpgradeHold>& holds);

// Returns the next version of `group`, which uses `protocol`.
Configuration Upgraded(Configuration group, uint32_t protocol);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_UPGRADE_H_
