// Settlement: the message with which the sender of a pop tells the master whether its caller
// has got the elements (engine/escrow.h).
//
// Pure.
#ifndef VIGIL_INTERNAL_FORWARD_SETTLEMENT_H_
#define VIGIL_INTERNAL_FORWARD_SETTLEMENT_H_

#include <memory>
#include <string>

#include "vigil/internal/forward/forward_core.h"
#include "vigil/internal/forward/write_session.h"
#include "vigil/internal/write/command.h"

namespace vigil {

// A denial only saves the time until the deposit expires.
inline constexpr absl::Duration kDenyFor = absl::Seconds(30);

// Half of EngineOptions::escrow_grace. The other half is for the confirmation to arrive.
inline constexpr absl::Duration kDeliveryGrace = absl::Seconds(15);

// To be called just before the caller gets the result. If this process has stood still, the
// master may have put the elements back, and another caller may have them.
inline void WithholdIfLate(const Command& command, MonoTime now,
                           ForwardCore::Finish& finish) {
  if (finish.result.ok() && finish.result->popped &&
      now > finish.deposit_expiry + kDeliveryGrace && MayDeposit(command)) {
    finish.result = absl::DeadlineExceededError(
        "the master's answer came so late that the popped elements may have "
        "been put back: the outcome is unknown");
  }
}

// The kSettle to send after `command` has ended like this. Null: it has left no deposit.
inline std::shared_ptr<const Command> SettlementOf(
    const Command& command, const SessionId& session,
    const ForwardCore::Finish& finish) {
  const absl::StatusOr<ForwardReply>& reply = finish.result;
  const bool delivered = reply.ok() && reply->popped;
  const bool unknown = absl::IsDeadlineExceeded(reply.status()) ||
                       absl::IsCancelled(reply.status());
  if (finish.sequence == 0 || !(delivered || unknown) || !MayDeposit(command))
    return nullptr;
  const std::string key = DepositKey(session, finish.slot, finish.sequence);
  const Receipt receipt = delivered ? reply->receipt : Receipt{};
  // With the Ack of the pop, so that a failover that keeps the pop keeps this, too.
  return CopyCommand({.kind = Command::Kind::kSettle,
                      .ack = receipt.reached,
                      .timeout = delivered ? kRetryFor : kDenyFor,
                      .operation = {.key = key},
                      .receipt = receipt});
}

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_SETTLEMENT_H_
