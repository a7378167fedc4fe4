// Questions that a node asks other nodes beside its sentinel.
#ifndef VIGIL_INTERNAL_CONTROL_GROUP_PROBE_H_
#define VIGIL_INTERNAL_CONTROL_GROUP_PROBE_H_

#include <map>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "engine/concurrency/limit.h"
#include "sentinel/protocol/transport.h"
#include "vigil/options.h"

namespace vigil {

// Sends `ping` to all `addresses` at once. Returns the answers that arrive within `limit`, and
// within two seconds. The ping changes nobody's opinion of this node.
std::map<std::string, sentinel::Pong> PingAll(const std::set<std::string>& addresses,
                                              const std::string& group, const sentinel::Ping& ping,
                                              sentinel::Transport& transport, const Limit& limit);

// Asks a node's group, before the node is open, whether it can do without that node's data.
// Returns OK once sentinel::HasQuorumWithout holds. If other nodes answer, it waits as long as
// a failover takes, because this node may just have been their master. kUnavailable says why not.
// Other errors: as `limit` says.
absl::Status AwaitQuorumWithoutSelf(const Options& options, sentinel::Transport& transport,
                                    const Limit& limit);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONTROL_GROUP_PROBE_H_
