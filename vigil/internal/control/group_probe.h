// Asks a node's group, before the node is open, whether it can do without that node's data.
#ifndef VIGIL_INTERNAL_CONTROL_GROUP_PROBE_H_
#define VIGIL_INTERNAL_CONTROL_GROUP_PROBE_H_

#include "absl/status/status.h"
#include "engine/concurrency/limit.h"
#include "sentinel/protocol/transport.h"
#include "vigil/options.h"

namespace vigil {

// Returns OK once sentinel::HasQuorumWithout holds. If other nodes answer, it waits as long as
// a failover takes, because this node may just have been their master. kUnavailable says why not.
// Other errors: as `limit` says.
absl::Status AwaitQuorumWithoutSelf(const Options& options,
                                    sentinel::Transport& transport,
                                    const Limit& limit);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONTROL_GROUP_PROBE_H_
