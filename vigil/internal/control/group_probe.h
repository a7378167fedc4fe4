// Probes that a node sends to other nodes, independently of its sentinel.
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

// Sends `ping` to all `addresses` in parallel. Returns the answers, keyed by address, that arrive
// within `limit` and within two seconds. The ping does not affect the receivers' view of this node.
std::map<std::string, sentinel::Pong> PingAll(const std::set<std::string>& addresses,
                                              const std::string& group, const sentinel::Ping& ping,
                                              sentinel::Transport& transport, const Limit& limit);

// Checks, before a node is open, whether its group can do without that node's data. Returns OK once
// the group has a master with a quorum of the other members. If other nodes answer, waits as long
// as a failover takes, because this node may just have been their master. Returns kUnavailable with
// the reason if there is no such quorum, or the error of `limit` if the limit expires or is
// cancelled.
absl::Status AwaitQuorumWithoutSelf(const Options& options, sentinel::Transport& transport,
                                    const Limit& limit);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONTROL_GROUP_PROBE_H_
