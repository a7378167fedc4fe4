// ForwardedAttempt: executes one copy (transmission) of a forwarded write on the master, and builds
// the reply. A write is *decided* once its result is stored in a dedup entry (write_session.h). A
// later copy finds that entry and returns the stored result.
//
//   1. Apply() refuses the copy unless this node is the master of the copy's epoch.
//   2. Apply() passes the write and its dedup entry to the Writer. A write that is not decided yet
//      is refused unless its predecessor is decided (write_order.h).
//   3. If the write fails without being decided, the reply is complete.
//   4. If the write succeeds, or is decided now or was decided earlier, the caller waits for the
//      write's Ack. The caller then calls Complete(), which finishes the reply.
//
// A copy is applied only in the epoch for which it was sent, and only if the engine has accepted
// writes without interruption since that epoch was checked. A late copy therefore does nothing. In
// its own epoch it finds the dedup entry, and in a later epoch it is refused.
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
  // Executes `request`. Returns the write whose Ack the reply must wait for, or nullopt if the
  // reply is complete. If a write waits, the caller must call
  // Replicator::Flush() once per batch. `now` is the master's wall-clock time.
  // `register_session` returns false if there are too many sessions.
  std::optional<Written> Apply(const ForwardRequest& request, Writer& writer, WallTime now,
                               absl::FunctionRef<bool()> register_session);
  // Completes the reply. `receipt` is the result of the wait for the Ack.
  void Complete(const absl::StatusOr<Receipt>& receipt);

  // If the sender can observe the Ack by itself, completes the reply as kUncommitted without
  // waiting, and returns true. REQUIRES: the master and the sender together form a quorum.
  bool LeaveAckToSender(const ForwardRequest& request, const PendingAck& ack);

  ForwardReply reply;

 private:
  std::optional<Written> ApplyOnce(const ForwardRequest& request, Command& command, uint64_t gate,
                                   Writer& writer, WallTime now);
  // Stores `refusal` as the result of the write, unless the log refuses that, too.
  static void RecordRefusal(const absl::Status& refusal, const WriteMode& mode, Writer& writer);
  void ReplyWithPopped(const ForwardRequest& request, Writer& writer);
  std::optional<Written> ApplyWait(const Command& command, const Epoch& epoch, Writer& writer);
  std::optional<Written> ApplyIdempotent(const Command& command, Writer& writer);
  // Fills in `dedup`, with which the engine refuses a write that was decided before.
  void Prepare(const ForwardRequest& request, Ack ack, const Outcome& outcome, WallTime now,
               engine::DedupEntry& dedup);
  uint64_t Recall(uint64_t sequence);
  // Completes the reply to say that this copy did nothing because of `why`.
  std::nullopt_t Refuse(absl::Status why);

  // The slot's existing dedup entry, if it belongs to this write or to a later write.
  std::optional<SessionEntry> found_;
  uint64_t found_at_ = 0;
  // If the write's predecessor has not been executed, the error for the write.
  absl::Status out_of_order_;
  // The sequence numbers of this slot's recent writes that were executed after being resent
  // (SessionEntry::done_again). They are carried over from the slot's previous entry to its new
  // one.
  std::vector<uint64_t> done_again_;
  // The status to reply with once the record has reached the Ack.
  absl::Status result_status_;
  bool changed_ = true;  // False if the write found nothing to change.
  // True if another copy may have been applied, and this master has not committed anything yet.
  // Another failover could then bring back the log of an earlier master that applied the write.
  bool may_return_ = false;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_FORWARDED_ATTEMPT_H_
