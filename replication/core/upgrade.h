// When a master raises the protocol of its group, as etcd does its cluster version.
//
//   nodes know    6 6 6     7 6 6     7 7 6     7 7 7
//   the log       ... only what 6 can read ...  | configuration: 7 | anything
//
// The protocol is a part of the configuration. So it outlasts restarts and failovers, and
// every log that has a record of the new protocol has that configuration before it.
//
// Pure.
#ifndef VIGIL_REPLICATION_CORE_UPGRADE_H_
#define VIGIL_REPLICATION_CORE_UPGRADE_H_

#include <cstdint>
#include <map>
#include <optional>

#include "replication/protocol/action.h"
#include "replication/protocol/configuration.h"
#include "replication/protocol/follower.h"

namespace vigil::replication {

// The configuration with a higher protocol, if all nodes know one. `known` is the master's.
// Only an open stream counts: a node that is away may return with any version.
std::optional<Configuration> Upgraded(const Configuration& current,
                                      NodeId master, uint32_t known,
                                      const std::map<LinkId, Follower>& links);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_UPGRADE_H_
