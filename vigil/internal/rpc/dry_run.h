// The master's side of a client's transaction (client/remote_transaction.h). For each step, the
// master restores the earlier steps, and then executes the new step, all without applying anything.
// The master holds no lock between two steps.
//
// A step of a short transaction brings the earlier reads and writes, and the master replays them.
// That would make a long transaction quadratic. So its steps ask the master to keep the transaction,
// and the next step brings only an id (suspended_transactions.h).
#ifndef VIGIL_INTERNAL_RPC_DRY_RUN_H_
#define VIGIL_INTERNAL_RPC_DRY_RUN_H_

#include <cstddef>

#include "absl/status/statusor.h"
#include "engine/engine.h"
#include "vigil/internal/rpc/admin_message.h"
#include "vigil/internal/rpc/suspended_transactions.h"
#include "vigil/internal/write/replication_port.h"

namespace vigil::admin {

// Runs one step, and fills in all fields of the reply except `point` and `swapped_at`. Returns
// kAborted if a key that the transaction has read has changed since, or if the transaction cannot
// be resumed. An error of the step's own command is not returned, but is stored in
// DryRunReply::refusal. `suspended_bytes_max` is the budget of `suspended`.
absl::StatusOr<DryRunReply> DryRun(const DryRunRequest& request, engine::Engine& engine,
                                   const ReplicationPort& port, SuspendedTransactions& suspended,
                                   size_t suspended_bytes_max);

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_DRY_RUN_H_
