#include "vigil/write/proposal.h"

#include <cstdint>

#include "engine/base/random.h"
#include "vigil/write/turns.h"

namespace vigil {

absl::StatusOr<Receipt> ProposeUntilAccepted(
    absl::FunctionRef<absl::StatusOr<Proposal>(int losses)> propose,
    absl::FunctionRef<absl::StatusOr<Outcome>(const Command&)> execute,
    const Clock& clock, MonoTime deadline) {
  absl::Status late = absl::UnavailableError(
      "the transaction could not read its data in time; nothing was applied");
  uint64_t reservation = 0;
  for (int losses = 0;; ++losses) {
    absl::StatusOr<Proposal> proposal = propose(losses);
    if (absl::IsDeadlineExceeded(proposal.status())) return late;
    if (!proposal.ok()) return proposal.status();
    const absl::Duration left = deadline - clock.Mono();
    if (left <= absl::ZeroDuration()) return late;
    // It is sent all the same, to ask for a reservation. No key both exists and has version 0.
    if (proposal->stale) {
      proposal->operations.Add({.kind = Operation::Kind::kCheck,
                                .when = When::kIfPresent,
                                .if_version = 0});
    }
    Command batch = Command::Of(Command::Kind::kBatch,
                                {.ack = proposal->ack, .timeout = left},
                                &proposal->operations);
    batch.receipt = {.epoch = proposal->point.epoch,
                     .index = proposal->point.index};
    batch.reservation = reservation;
    batch.ttl = Turns::LengthAfter(losses);
    const absl::StatusOr<Outcome> outcome = execute(batch);
    if (outcome.ok() && !proposal->verdict.ok()) return proposal->verdict;
    if (outcome.ok()) return outcome->receipt;
    if (!absl::IsAborted(outcome.status())) return outcome.status();
    if (losses == 0) reservation = RandomFromSystem();
    late = absl::AbortedError(
        "until the time-out, others changed what the transaction had read; "
        "nothing was applied. Try again, or call a procedure");
  }
}

}  // namespace vigil
