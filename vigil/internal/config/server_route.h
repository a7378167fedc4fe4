// Converts between the types that vigil-server uses (node_facts.h) and the types of the replication
// and sentinel layers. Both the node and the simulation of servers use these functions. Pure.
#ifndef VIGIL_INTERNAL_CONFIG_SERVER_ROUTE_H_
#define VIGIL_INTERNAL_CONFIG_SERVER_ROUTE_H_

#include <cstdint>

#include "replication/protocol/member_messages.h"
#include "replication/protocol/options.h"
#include "replication/status_snapshot.h"
#include "sentinel/protocol/options.h"
#include "sentinel/protocol/status.h"
#include "vigil/internal/node_facts.h"

namespace vigil {

// Returns the facts about another node. `view` is the state that the node reported in its answer to
// a ping.
NodeFacts ToNodeFacts(const replication::MemberView& view);
// Returns the facts about this node.
NodeFacts ToNodeFacts(const replication::ReplicatorStatus& member,
                      const sentinel::Status& sentinel);

void ApplyRoute(const NodeRoute& route, replication::Options& options);
void ApplyRoute(const NodeRoute& route, sentinel::Options& options);
// Returns the value for Identity::lineage_tag. A node that founds a group stores this tag in the
// lowest bits of the new lineage (Redis' replication ID). The tag is an Origin, and tells all later
// nodes where the group's first data came from. Returns 0 if the node will only join an existing
// group. `restored` is true if the node's data were restored from a backup.
uint64_t LineageTagOf(const NodeRoute& route, bool restored);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONFIG_SERVER_ROUTE_H_
