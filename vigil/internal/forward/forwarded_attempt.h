// ForwardedAttempt: one copy of a forwarded write, as its master decides it. It
// recognises a write that was decided before, by the dedup entry that was stored
// with it (write_session.h), and makes the reply.
//
//   Apply ─▶ master of that epoch? ─▶ Writer, with the entry ─ OK ─┬─▶ its Ack ─▶ Complete
//                                       │ an error                 │
//                                       ├ decided, now or before ──┘
//                                       └ not decided: the reply is complete
//
// A copy is applied only in the epoch for which it was sent, and only if the
// write gate has stayed open since that epoch was checked. So a late copy does
// nothing: in its own epoch it finds the entry of the decision, and after that
// epoch it is refused.
//
// Thread-compatible. It has no thread or lock, and never blocks.
#ifndef VIGIL_INTERNAL_FORWARD_FORWARDED_ATTEMPT_H_
#define VIGIL_INTERNAL_FORWARD_FORWARDED_ATTEMPT_H_

#include <cstdint>
#include <optional>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/concurrency/clock.h"
#include "engine/draft/dedup_entry.h"
#include "vigil/internal/forward/forward_transport.h"
#include "vigil/internal/forward/write_session.h"
#include "vigil/internal/write/writer.h"

namespace vigil {

class ForwardedAttempt {
 public:
  // Returns the write whose Ack the reply must wait for; nullopt: the reply is
  // complete. The caller asks for the quorum, once for a batch. `now`: the master's wall clock. `register_session` returns false
  // if there are too many sessions.
  std::optional<Written> Apply(const ForwardRequest& request, Writer& writer, WallTime now,
                               absl::FunctionRef<bool()> register_session);
  // Completes the reply, when the wait for the Ack has ended like this.
  void Complete(const absl::StatusOr<Receipt>& receipt);

  // Completes the reply without the wait, as kUncommitted, if a sender that completes the
  // quorum can see the Ack itself. Returns whether it has.
  bool LeaveAckToSender(const ForwardRequest& request, const PendingAck& ack);

  ForwardReply reply;

 private:
  std::optional<Written> ApplyOnce(const ForwardRequest& request, Command& command, uint64_t gate,
                                   Writer& writer, WallTime now);
  void TellPopped(const ForwardRequest& request, Writer& writer);
  std::optional<Written> ApplyWait(const Command& command, const Epoch& epoch, Writer& writer);
  std::optional<Written> ApplyIdempotent(const Command& command, Writer& writer);
  // Fills in `dedup`, with which the engine refuses a write that was decided before.
  void Prepare(const ForwardRequest& request, const Outcome& outcome, WallTime now,
               engine::DedupEntry& dedup);
  uint64_t Recall(uint64_t sequence);
  // Completes the reply: this copy did nothing, because of `why`.
  std::nullopt_t Refuse(absl::Status why);

  // The entry of the slot, if it belongs to this write or to a later one.
  std::optional<SessionEntry> found_;
  uint64_t found_at_ = 0;
  std::vector<uint64_t> done_again_;  // for the new entry of the slot
  // The answer, once the record has reached the Ack.
  absl::Status verdict_;
  bool changed_ = true;  // false: the write found nothing to change
  // This master has committed nothing. So another failover could bring back the log of an
  // earlier one, which may have applied the write.
  bool may_return_ = false;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_FORWARDED_ATTEMPT_H_
