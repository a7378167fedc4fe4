#include "vigil/internal/write/proposal.h"

#include <algorithm>
#include <cstdint>

#include "absl/time/clock.h"
#include "engine/base/random.h"

namespace vigil {
namespace {

// Returns the size of the checks with which the encoded `commands` begin.
size_t BytesOfChecks(std::string_view commands) {
  for (internal::TupleReader in(commands);;) {
    const size_t bytes = commands.size() - in.rest().size();
    if (in.Read<Command>().rule != internal::kCheckRule) return bytes;
  }
}

}  // namespace

absl::StatusOr<internal::Request> ProposalLoop::BatchOf(absl::StatusOr<Proposal>& proposal,
                                                        absl::Duration left) const {
  if (absl::IsDeadlineExceeded(proposal.status())) return Late();
  if (!proposal.ok()) return proposal.status();
  if (left <= absl::ZeroDuration()) return Late();
  std::string& commands = proposal->commands;
  if (proposal->stale) {
    // The transaction is already known to have read outdated data. Replace its commands with a
    // check that always fails (no key both exists and has version 0), so that it is retried like
    // any other conflict.
    commands = EncodeCommand(internal::CheckRequest("", When::kIfPresent, 0).command());
  } else if (!proposal->result_status.ok()) {
    commands.resize(BytesOfChecks(commands));
  }
  internal::Request batch =
      ReplayRequest(commands, proposal->now, {.ack = proposal->ack, .timeout = left});
  batch.command().receipt = proposal->point;
  return batch;
}

std::optional<absl::StatusOr<Receipt>> ProposalLoop::After(const Proposal& proposal,
                                                           const absl::StatusOr<Outcome>& outcome,
                                                           absl::Duration left) {
  if (outcome.ok() && !proposal.result_status.ok()) return proposal.result_status;
  if (outcome.ok()) return outcome->receipt;
  if (!absl::IsAborted(outcome.status())) return outcome.status();
  ++losses_;
  // Give up if little time would remain after the pause. Another attempt could time out while
  // waiting for the master, and its outcome would then be unknown.
  if (left <= 2 * PauseMax()) return Late();
  return std::nullopt;
}

absl::Duration ProposalLoop::Pause(uint64_t random) const {
  constexpr int kSteps = 1000;
  return PauseMax() * (random % kSteps) / kSteps;
}

absl::Duration ProposalLoop::PauseMax() const {
  // Retry at once after the first conflict, which may only mean that the replica was lagging.
  if (losses_ < 2) return absl::ZeroDuration();
  // The pause grows to 32 ms, which allows a few hundred attempts within the default timeout.
  constexpr int kPauseDoublingsMax = 5;
  return absl::Milliseconds(1 << std::min(losses_ - 2, kPauseDoublingsMax));
}

absl::Status ProposalLoop::Late() const {
  if (losses_ == 0)
    return absl::UnavailableError(
        "the transaction could not read its data in time; nothing was applied");
  return absl::AbortedError(
      "until the time-out, others changed what the transaction had read, or this node's wall clock "
      "had it expire early; nothing was applied. Try again, or call a procedure");
}

absl::StatusOr<Receipt> ProposeUntilAccepted(
    absl::FunctionRef<absl::StatusOr<Proposal>(int losses)> propose,
    absl::FunctionRef<absl::StatusOr<Outcome>(const Command&)> execute, const Clock& clock,
    MonoTime deadline) {
  for (ProposalLoop loop;;) {
    absl::StatusOr<Proposal> proposal = propose(loop.losses());
    auto batch = loop.BatchOf(proposal, deadline - clock.Mono());
    if (!batch.ok()) return batch.status();
    const absl::StatusOr<Outcome> outcome = execute(batch->command());
    if (auto result = loop.After(*proposal, outcome, deadline - clock.Mono())) return *result;
    absl::SleepFor(loop.Pause(RandomFromSystem()));
  }
}

}  // namespace vigil
