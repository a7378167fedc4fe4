// Proposal: one run of an optimistic transaction, as a replica or a client sends it to the
// master. A closure cannot be forwarded, hence a batch.
//
//   the body, not applied ─▶ a batch of checks and writes ──▶ master
//      ▲                                     │ a check fails
//      └────────────── a pause ──────────────┘
//
// Nobody waits for a transaction that keeps losing, so it may lose until its time-out.
#ifndef VIGIL_INTERNAL_WRITE_PROPOSAL_H_
#define VIGIL_INTERNAL_WRITE_PROPOSAL_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/concurrency/clock.h"
#include "vigil/freshness.h"
#include "vigil/internal/write/command.h"

namespace vigil {

struct Proposal {
  std::string commands = {};  // engine::Workspace::EncodeProposal
  absl::Time now = {};        // of its run
  // Where the body has read: a failover can give a version to another value.
  ReadPoint point = {};
  absl::Status verdict = {};  // of the body
  Ack ack = Ack::kMemory;
  bool stale = false;  // it is known already that the body must run again
};

// The command that checks and repeats a proposal's run. It refers to `commands`.
inline internal::Request ReplayRequest(std::string_view commands, absl::Time now,
                                       const WriteOptions& options = {.ack = Ack::kMemory}) {
  return internal::Request(internal::CommandOf(internal::kBatchRule, options, {}, commands),
                           std::optional(now));
}

// The loop of the picture, without its waits.
class ProposalLoop {
 public:
  // The batch to execute, which refers to `proposal`; or the error of the transaction.
  absl::StatusOr<internal::Request> BatchOf(absl::StatusOr<Proposal>& proposal,
                                            absl::Duration left) const;
  // The result of the transaction; nullopt: pause, and propose again.
  std::optional<absl::StatusOr<Receipt>> After(const Proposal& proposal,
                                               const absl::StatusOr<Outcome>& outcome,
                                               absl::Duration left);
  // Exponential back-off with full jitter, so that rivals do not collide again.
  absl::Duration Pause(uint64_t random) const;
  int losses() const { return losses_; }

 private:
  absl::Duration PauseMax() const;
  absl::Status Late() const;

  int losses_ = 0;
};

// Calls `propose`, and `execute` with its batch, until the master accepts one. A
// kDeadlineExceeded of `propose` means that it could not read in time. The errors are
// those of Store::Update.
absl::StatusOr<Receipt> ProposeUntilAccepted(
    absl::FunctionRef<absl::StatusOr<Proposal>(int losses)> propose,
    absl::FunctionRef<absl::StatusOr<Outcome>(const Command&)> execute, const Clock& clock,
    MonoTime deadline);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_PROPOSAL_H_
