// Keeps a compare-and-set from matching another value after a failover.
//
// The engine compares only log indexes, and a failover can give the index of a lost write to another
// write. So before the engine sees a command, each index whose write this log lacks is replaced by
// an index that no key has. The condition then fails in the usual way.
//
// Pure.
#ifndef VIGIL_INTERNAL_WRITE_VERSIONS_H_
#define VIGIL_INTERNAL_WRITE_VERSIONS_H_

#include "engine/command/command.h"
#include "vigil/internal/steps.h"
#include "vigil/internal/write/replication_port.h"

namespace vigil {

// Returns a copy of `command` whose conditions on lost versions cannot hold. Returns null if the log
// of `port` has the writes of all Command::versions.
SharedCommand WithLostVersionsFailing(const internal::Command& command,
                                      const ReplicationPort& port);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_VERSIONS_H_
