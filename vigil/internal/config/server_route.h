// Translates between the values of node_facts.h and those of the layers. The node and the
// simulation of servers both use it. Pure.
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

// Of another node, from its answer to a ping.
NodeFacts ToNodeFacts(const replication::MemberView& view);
// Of the own node.
NodeFacts ToNodeFacts(const replication::ReplicatorStatus& member,
                      const sentinel::Status& sentinel);

void ApplyRoute(const NodeRoute& route, replication::Options& options);
void ApplyRoute(const NodeRoute& route, sentinel::Options& options);
// For Identity::lineage_tag. `restored`: as replication::WasRestored.
uint64_t LineageTagOf(const NodeRoute& route, bool restored);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONFIG_SERVER_ROUTE_H_
