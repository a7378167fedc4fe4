// When a master raises the protocol of its group, as etcd does its cluster version, and how long
// it waits before, so that the nodes can be rolled back (protocol.md, "Upgrades").
//
//   nodes know    7 7 7     8 7 7     8 8 8  ... rollback windows ...
//   the log       ......... only what 7 can read .................... | configuration: 8 | anything
//
// The protocol is a part of the configuration. So it outlasts restarts and failovers, and every log
// that has a record of the new protocol has that configuration before it. Code that writes or sends a
// new format asks engine::FormatGate, which follows the configuration.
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

// Who keeps `group` below the newest protocol that one of `nodes` knows: the master, and the replicas
// on its streams. Only an open stream counts: a node that is away may return with any version.
std::vector<UpgradeHold> UpgradeHolds(const Configuration& group,
                                      const std::vector<Follower>& nodes, MonoTime now);

inline bool IsRollbackWindow(const UpgradeHold& hold) {
  return hold.cause == UpgradeHold::Cause::kRollbackWindow;
}

// The protocol that `group` is to have now, if its master knows `newest`.
uint32_t DueProtocol(const Configuration& group, uint32_t newest,
                     const std::vector<UpgradeHold>& holds);

// `group` with that protocol.
Configuration Upgraded(Configuration group, uint32_t protocol);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_UPGRADE_H_
