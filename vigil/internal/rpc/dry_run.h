// The master's side of a client's transaction (client/remote_transaction.h). For each step, the
// master replays the earlier commands that the step brings, and then executes the new step, all without
// applying anything. The master holds no lock between two steps.
//
// Replaying would make a long series of writes to one key quadratic. So a step may ask the master to
// keep the uncommitted changes, and the next step brings only their id (suspended_drafts.h).
#ifndef VIGIL_INTERNAL_RPC_DRY_RUN_H_
#define VIGIL_INTERNAL_RPC_DRY_RUN_H_

#include "absl/status/statusor.h"
#include "engine/engine.h"
#include "vigil/internal/rpc/admin_message.h"
#include "vigil/internal/rpc/suspended_drafts.h"
#include "vigil/internal/write/replication_port.h"

namespace vigil::admin {

// Runs one step, and fills in all fields of the reply except `point` and `swapped_at`. Returns
// kAborted if a key that the transaction has read has changed since, or if the draft to
// resume is gone. An error of the step's own command is not returned, but is
// stored in DryRunReply::refusal.
absl::StatusOr<DryRunReply> DryRun(const DryRunRequest& request, engine::Engine& engine,
                                   const ReplicationPort& port, SuspendedDrafts& drafts);

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_DRY_RUN_H_
