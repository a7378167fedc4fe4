// Proposal: one run of an optimistic transaction, as a replica or a client sends it to the
// master. A closure cannot be forwarded, hence a batch.
//
//   the body, not applied ─▶ a batch of checks and writes ──▶ master
//      ▲                                     │ a check fails
//      └─────────────────────────────────────┘
#ifndef VIGIL_WRITE_PROPOSAL_H_
#define VIGIL_WRITE_PROPOSAL_H_

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/base/clock.h"
#include "vigil/freshness.h"
#include "vigil/write/command.h"

namespace vigil {

struct Proposal {
  OperationList operations = {};  // only the checks, unless `verdict` is OK
  // Where the body has read: a failover can give a version to another value.
  ReadPoint point = {};
  absl::Status verdict = {};  // of the body
  Ack ack = {};
  bool stale = false;  // it is known already that the body must run again
};

// Calls `propose`, and `execute` with its batch, until the master accepts one. A
// kDeadlineExceeded of `propose` means that it could not read in time. The errors are
// those of Store::Update.
absl::StatusOr<Receipt> ProposeUntilAccepted(
    absl::FunctionRef<absl::StatusOr<Proposal>(int losses)> propose,
    absl::FunctionRef<absl::StatusOr<Outcome>(const Command&)> execute,
    const Clock& clock, MonoTime deadline);

}  // namespace vigil

#endif  // VIGIL_WRITE_PROPOSAL_H_
