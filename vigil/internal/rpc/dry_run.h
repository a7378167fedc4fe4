// The master's side of a client's transaction (client/remote_transaction.h). It repeats
// the proposal so far, takes one more step, and applies nothing. So it keeps no state and
// holds no lock between two steps.
#ifndef VIGIL_INTERNAL_RPC_DRY_RUN_H_
#define VIGIL_INTERNAL_RPC_DRY_RUN_H_

#include "absl/status/statusor.h"
#include "engine/engine.h"
#include "vigil/internal/rpc/admin_message.h"

namespace vigil::admin {

// Fills in all but `point` and `swapped_at`. An error fails the whole run; kAborted: a key that it has read
// has changed.
absl::StatusOr<DryRunReply> DryRun(const DryRunRequest& request, engine::Engine& engine);

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_DRY_RUN_H_
