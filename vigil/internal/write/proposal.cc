#include "vigil/internal/write/proposal.h"

#include <cstdint>

#include "engine/base/random.h"
#include "vigil/internal/write/reservations.h"

namespace vigil {

absl::StatusOr<Command> ProposalLoop::BatchOf(
    absl::StatusOr<Proposal>& proposal, absl::Duration left) const {
  if (absl::IsDeadlineExceeded(proposal.status())) return Late();
  if (!proposal.ok()) return proposal.status();
  if (left <= absl::ZeroDuration()) return Late();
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
  batch.reservation = reservation_;
  batch.ttl = Reservations::LengthAfter(losses_);
  return batch;
}

std::optional<absl::StatusOr<Receipt>> ProposalLoop::After(
    const Proposal& proposal, const absl::StatusOr<Outcome>& outcome) {
  if (outcome.ok() && !proposal.verdict.ok()) return proposal.verdict;
  if (outcome.ok()) return outcome->receipt;
  if (!absl::IsAborted(outcome.status())) return outcome.status();
  if (losses_++ == 0) reservation_ = RandomFromSystem();
  return std::nullopt;
}

absl::Status ProposalLoop::Late() const {
  if (losses_ == 0)
    return absl::UnavailableError(
        "the transaction could not read its data in time; nothing was applied");
  return absl::AbortedError(
      "until the time-out, others changed what the transaction had read; "
      "nothing was applied. Try again, or call a procedure");
}

absl::StatusOr<Receipt> ProposeUntilAccepted(
    absl::FunctionRef<absl::StatusOr<Proposal>(int losses)> propose,
    absl::FunctionRef<absl::StatusOr<Outcome>(const Command&)> execute,
    const Clock& clock, MonoTime deadline) {
  for (ProposalLoop loop;;) {
    absl::StatusOr<Proposal> proposal = propose(loop.losses());
    const auto batch = loop.BatchOf(proposal, deadline - clock.Mono());
    if (!batch.ok()) return batch.status();
    if (const auto result = loop.After(*proposal, execute(*batch)))
      return *result;
  }
}

}  // namespace vigil
