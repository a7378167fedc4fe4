// Proposal: one run of an optimistic transaction, in the form in which a replica or a client sends
// it to the master. The transaction's body is a closure and cannot be sent. The sender therefore
// runs the body itself, and sends a batch that checks the body's reads and repeats its writes.
//
//   the body, not applied ─▶ a batch of checks and writes ──▶ master
//      ▲                                     │ a check fails
//      └────────────── a pause ──────────────┘
//
// A transaction gains no priority by losing conflicts, so it may keep losing until its timeout.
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
  std::string commands = {};  // The batch, from engine::Workspace::EncodeProposal.
  absl::Time now = {};        // The time that the body saw during this run.
  // The log position at which the body read. Checking versions alone is not enough, because after a
  // failover the same version may belong to a different value.
  ReadPoint point = {};
  absl::Status result_status = {};  // The status that the body returned.
  Ack ack = Ack::kMemory;
  bool stale = false;  // True if the sender already knows that the body must run again.
};

// Returns the command that checks a proposal's reads and applies its writes. The result points into
// `commands`.
inline internal::Request ReplayRequest(std::string_view commands, absl::Time now,
                                       const WriteOptions& options = {.ack = Ack::kMemory}) {
  return internal::Request(
      internal::CommandOf(internal::kBatchRule, options, internal::kFallbackTimeout, {}, commands),
      std::optional(now));
}

// The decisions of the retry loop that is drawn at the top of this file. The caller does the
// waiting.
class ProposalLoop {
 public:
  // Returns the batch to execute, which points into `proposal`, or the error that ends the
  // transaction. `left` is the time until the deadline.
  absl::StatusOr<internal::Request> BatchOf(absl::StatusOr<Proposal>& proposal,
                                            absl::Duration left) const;
  // Returns the result of the transaction, given the `outcome` of its batch. Returns nullopt if the
  // caller should pause and propose again.
  std::optional<absl::StatusOr<Receipt>> After(const Proposal& proposal,
                                               const absl::StatusOr<Outcome>& outcome,
                                               absl::Duration left);
  // Returns the pause before the next attempt. Uses exponential back-off with full jitter, so that
  // conflicting transactions do not collide again.
  absl::Duration Pause(uint64_t random) const;
  int losses() const { return losses_; }

 private:
  absl::Duration PauseMax() const;
  absl::Status Late() const;

  int losses_ = 0;
};

// Calls `propose`, and passes the proposal's batch to `execute`, until the master accepts a batch.
// `propose` returns kDeadlineExceeded if it could not read in time. Returns the same errors as
// Store::Update.
absl::StatusOr<Receipt> ProposeUntilAccepted(
    absl::FunctionRef<absl::StatusOr<Proposal>(int losses)> propose,
    absl::FunctionRef<absl::StatusOr<Outcome>(const Command&)> execute, const Clock& clock,
    MonoTime deadline);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_PROPOSAL_H_
