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
// Returns the Origin (where the first data came from) to embed in the replication ID if this node
// founds a group, or 0 if the node only joins one. The result is for Identity::lineage_tag.
// `restored` is true if the node's data were restored from a backup.
uint64_t LineageTagOf(const NodeRoute& route, bool restored);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONFIG_SERVER_ROUTE_H_
