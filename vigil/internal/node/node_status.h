// What a node reports about itself.
#ifndef VIGIL_INTERNAL_NODE_NODE_STATUS_H_
#define VIGIL_INTERNAL_NODE_NODE_STATUS_H_

#include "engine/base/clock.h"
#include "replication/status_snapshot.h"
#include "vigil/internal/rpc/admin_message.h"
#include "vigil/status.h"

namespace vigil {

class NodeParts;

RoleView ToRoleView(const replication::ReplicatorStatus& status);

// `opened`: when the node began to open. REQUIRES: the parts have started.
NodeStatus CollectStatus(NodeParts& parts, MonoTime opened);
// What clients follow: far cheaper. REQUIRES: also, it is no private store.
admin::NodeReport CollectReport(NodeParts& parts);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_NODE_NODE_STATUS_H_
