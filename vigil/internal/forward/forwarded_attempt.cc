#include "vigil/internal/forward/forwarded_attempt.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"
#include "vigil/internal/forward/write_order.h"
#include "vigil/internal/write/command.h"
#include "vigil/internal/write/log_position.h"
#include "vigil/internal/write/write_errors.h"

namespace vigil {
namespace {

using Kind = ForwardReply::Kind;

// Returns the kind of reply for a refused write. A node that is closing, or whose disk has failed,
// will soon stop being master. It replies kNotMaster, so that the sender tries the next master.
Kind KindOf(const absl::Status& refused) {
  if (absl::IsFailedPrecondition(refused) || absl::IsCancelled(refused) ||
      absl::IsInternal(refused)) {
    return Kind::kNotMaster;
  }
  return engine::IsBackPressure(refused) ? Kind::kBackPressure : Kind::kRefused;
}

// Returns true if even the result of a write that changes nothing must be logged, and must reach
// the write's Ack. If the write was resent, a delayed earlier copy may still arrive, and must find
// that result. If the write needs a quorum, there must be a record for the quorum to acknowledge.
bool NeedsConfirmedResult(const ForwardRequest& request, Ack settled) {
  return request.in_doubt || IsQuorum(settled);
}

}  // namespace

std::optional<Written> ForwardedAttempt::Apply(const ForwardRequest& request, Writer& writer,
                                               WallTime now,
                                               absl::FunctionRef<bool()> register_session) {
  reply.call = request.call;
  // `gate` identifies the current uninterrupted period in which the engine accepts writes. The
  // write is refused if that period ends. Read `gate` before checking the epoch, so that the period
  // cannot belong to a later epoch.
  const uint64_t gate = writer.gate();
  // Reply kNotMaster (the default) unless this node is the master of the request's epoch.
  if (!request.epoch || writer.master_epoch() != request.epoch) return std::nullopt;
  Command command = *request.command;
  command.timeout = request.time_left;
  command.ack = writer.admission().Settle(command.ack);
  if (command.kind == Command::Kind::kWait) return ApplyWait(command, request.epoch, writer);
  if (!command.names_rule() && command.kind != Command::Kind::kCall)
    return ApplyIdempotent(command, writer);
  may_return_ = request.in_doubt && writer.progress().group.index == 0;
  if (request.predecessor && !HasExecuted(writer, request.session, *request.predecessor)) {
    out_of_order_ = engine::BackPressureError(
        "an earlier write of this thread still waits for the master; nothing was applied");
  }
  if (!register_session()) {
    Refuse(absl::ResourceExhaustedError(
        "too many nodes and clients have written in the last hour; nothing was applied"));
  } else if (auto written = ApplyOnce(request, command, gate, writer, now)) {
    return written;
  }
  if (request.in_doubt) ReplyWithPopped(request, writer);
  return std::nullopt;
}

// Handles a resent pop that the master has just refused, for example under back-pressure. An
// earlier transmission may already have removed elements, which then exist only in its stored
// result. Puts those elements in the reply in spite of the refusal, so that they are not lost.
void ForwardedAttempt::ReplyWithPopped(const ForwardRequest& request, Writer& writer) {
  if (reply.kind != Kind::kRefused && reply.kind != Kind::kBackPressure) return;
  const auto stored = writer.ReadDedupEntry(SessionKey(request.session, request.slot));
  if (!stored) return;
  auto entry = DecodeSessionEntry(stored->value);
  if (!entry.ok() || entry->sequence != request.sequence || !entry->popped) return;
  const auto record = writer.Rejoin(stored->version, Ack::kMemory, {});
  if (!record.ok() || record->ack.epoch != request.epoch) return;
  reply.kind = Kind::kUnknown;
  reply.receipt = record->ack.receipt;
  reply.outcome = std::move(entry->outcome);
  reply.popped = true;
}

std::optional<Written> ForwardedAttempt::ApplyOnce(const ForwardRequest& request, Command& command,
                                                   uint64_t gate, Writer& writer, WallTime now) {
  Outcome outcome;
  engine::DedupEntry dedup;
  Prepare(request, command.ack, outcome, now, dedup);
  const WriteMode mode{.dedup = &dedup, .gate = gate, .defer_send = true};
  absl::StatusOr<Written> written = writer.Apply(command, mode, outcome);
  if (written.ok()) return *std::move(written);
  // A full memory may last long, and the thread's next write may be the one that frees memory. So
  // this refusal becomes the write's result, and the next write need not wait.
  if (dedup.index == 0 && !MayBeOvertaken(command) &&
      engine::ReasonIn(written.status()) == Reason::kOutOfMemory)
    RecordRefusal(written.status(), mode, writer);
  if (!found_ && (dedup.index == 0 || !NeedsConfirmedResult(request, command.ack)))
    return Refuse(written.status());
  // The write is a duplicate or has failed, and a log record holds its result. Delay the reply
  // until that record is as durable as the Ack requires. This applies even to an error: a failover
  // could otherwise lose the record, and promote a node on which another transmission of the same
  // write has succeeded.
  if (!found_) result_status_ = written.status();
  const uint64_t decided = found_ ? Recall(request.sequence) : dedup.index;
  if (decided == 0) return std::nullopt;
  if (command.kind == Command::Kind::kCall && result_status_.ok())
    command.ack = ProcedureAnswer::Decode(reply.outcome).ack;
  written = writer.Rejoin(decided, command.ack, command.timeout);
  if (!written.ok()) return Refuse(written.status());
  // Refuse if the epoch has changed, because the index `decided` may now refer to a different
  // record.
  if (written->ack.epoch != request.epoch)
    return Refuse(absl::FailedPreconditionError("not the master of that epoch"));
  written->ack.applied = changed_;
  return *std::move(written);
}

void ForwardedAttempt::RecordRefusal(const absl::Status& refusal, const WriteMode& mode,
                                     Writer& writer) {
  mode.dedup->value = [refusal, encode = mode.dedup->value](const absl::Status&, bool) {
    return encode(refusal, /*changed=*/false);
  };
  Outcome none;
  writer.Apply({.rule = internal::kBatchRule}, mode, none).IgnoreError();
}

std::optional<Written> ForwardedAttempt::ApplyWait(const Command& command, const Epoch& epoch,
                                                   Writer& writer) {
  Outcome none;
  absl::StatusOr<Written> written = writer.Apply(command, {}, none);
  if (written.ok()) return *std::move(written);
  Refuse(written.status());
  // Make the error final (kDone) only if this node is still master, and of a later epoch than the
  // awaited write. Only such a node can tell that the write is lost. An outdated or former master
  // replies kNotMaster, so that the sender asks the next master.
  const auto order = epoch <=> EpochOf(command.receipt);
  if (order < 0 || writer.master_epoch() != epoch) {
    reply.kind = Kind::kNotMaster;
  } else if (order > 0) {
    reply.kind = Kind::kDone;
  }
  return std::nullopt;
}

// Applies a command that is harmless to repeat, and so needs no detection of duplicates. Examples
// are marking keys as recently used, and storing values that a cache has loaded.
std::optional<Written> ForwardedAttempt::ApplyIdempotent(const Command& command, Writer& writer) {
  Outcome outcome;
  absl::StatusOr<Written> written = writer.Apply(command, {}, outcome);
  if (!written.ok()) return Refuse(written.status());
  reply.outcome = outcome.tuple.view();
  return *std::move(written);
}

void ForwardedAttempt::Prepare(const ForwardRequest& request, Ack ack, const Outcome& outcome,
                               WallTime now, engine::DedupEntry& dedup) {
  const uint64_t sequence = request.sequence;
  dedup = {.key = SessionKey(request.session, request.slot),
           .expires_at = {now.ms + absl::ToInt64Milliseconds(kSessionTtl)},
           .always = NeedsConfirmedResult(request, ack) || !MayBeOvertaken(*request.command),
           .check = [this, &dedup, sequence](const engine::KeyState& present) -> absl::Status {
             if (!present.exists) return out_of_order_;
             auto entry = DecodeSessionEntry(present.value);
             if (!entry.ok()) return entry.status();
             if (entry->sequence < sequence) {
               // This write is new. The sender numbers its writes within reusable slots, and
               // `entry` holds the result of the slot's previous write, which the sender no longer
               // needs. If that result is large, free its memory by overwriting it even if this
               // write changes nothing.
               dedup.always |= entry->outcome.size() > kOutcomeBytesMax;
               done_again_ = std::move(entry->done_again);
               return out_of_order_;
             }
             found_ = *std::move(entry);
             found_at_ = present.version;
             return absl::AlreadyExistsError("it has been decided");
           },
           .value =
               [this, &outcome, sequence, in_doubt = request.in_doubt](
                   const absl::Status& result_status, bool changed) {
                 std::vector<uint64_t> done_again = done_again_;
                 if (in_doubt) done_again.push_back(sequence);
                 if (done_again.size() > SessionEntry::kDoneAgainMax)
                   done_again.erase(done_again.begin());
                 reply.outcome = result_status.ok() ? outcome.tuple.view() : "";
                 reply.popped = result_status.ok() && outcome.popped;
                 changed_ = changed;
                 return EncodeSessionEntry({.sequence = sequence,
                                            .result_status = result_status,
                                            .changed = changed_,
                                            .outcome = reply.outcome,
                                            .done_again = std::move(done_again),
                                            .popped = reply.popped});
               },
           .outcome = &outcome,
           .index = 0};
}

// Fills in the reply with the result that was stored when this write first arrived. Returns the
// index of the record that holds the result. Returns 0, with a complete reply, if the sender has
// given up this write and has reused its slot for a later one.
uint64_t ForwardedAttempt::Recall(uint64_t sequence) {
  const SessionEntry& entry = *found_;
  if (entry.sequence != sequence) {
    reply.kind = Kind::kDone;
    reply.status =
        absl::DeadlineExceededError("the sender has given up this write: its outcome is unknown");
    return 0;
  }
  reply.duplicate = true;
  reply.outcome = entry.outcome;
  reply.popped = entry.popped;
  changed_ = entry.changed;
  result_status_ = entry.result_status;
  if (entry.result_status.ok() && !entry.kept) {
    result_status_ = absl::DeadlineExceededError(
        absl::StrCat(entry.changed ? "the write was applied, once" : "the write changed nothing",
                     "; its result was lost, and was too large to be kept"));
  }
  return found_at_;
}

std::nullopt_t ForwardedAttempt::Refuse(absl::Status why) {
  reply.kind = why == out_of_order_ ? Kind::kOutOfOrder : KindOf(why);
  reply.status = std::move(why);
  return std::nullopt;
}

// A replica that forms a quorum together with the master can see by itself when its write is
// committed, so the master can reply early. The master must still wait for the quorum in these
// cases, among others:
// - The write was resent (`in_doubt`), perhaps because the replica did not see the commit.
// - The command is a Wait, which may name a record that does not exist.
// - The write also waits for disks or for the in-sync replicas, which only the master knows.
// - The result is too large to be stored. A replica that does not see the commit resends the
//   write, and the master could not return the result a second time.
bool ForwardedAttempt::LeaveAckToSender(const ForwardRequest& request, const PendingAck& ack) {
  if (ack.to_disk || ack.to_disks_if_any || ack.to_in_sync || ack.to_group != Ack::kQuorum ||
      ack.combined != Ack::kMemory || !ack.result_status.ok() || request.in_doubt ||
      request.command->kind == Command::Kind::kWait ||
      (reply.outcome.size() > kOutcomeBytesMax && !reply.popped))
    return false;
  Complete(Receipt(ack.receipt, Ack::kQuorum));
  reply.kind = Kind::kUncommitted;
  reply.record = ack.receipt.index;
  reply.changed = ack.applied;
  return true;
}

void ForwardedAttempt::Complete(const absl::StatusOr<Receipt>& receipt) {
  if (receipt.ok() && may_return_ && (!changed_ || reply.popped) && !IsQuorum(receipt->reached)) {
    // The write was resent, so a previous master may have applied it too. This master has committed
    // nothing yet, so another failover could still bring back that master's log. Two results are
    // unsafe until then. After "nothing changed", the caller may retry its transaction, which would
    // then be applied twice. After a pop, the caller would never see the element that the previous
    // master popped. Report the outcome as unknown, so that the sender asks again.
    reply.kind = Kind::kUnknown;
    reply.status = absl::UnavailableError("the new master has committed nothing yet");
  } else if (receipt.ok()) {
    reply.kind = Kind::kDone;
    reply.status = result_status_;
    // An error has a receipt only if the write was applied nevertheless.
    if (result_status_.ok() || changed_) reply.receipt = *receipt;
  } else {
    reply.kind = Kind::kUnknown;
    reply.status = receipt.status();
    reply.receipt = ReceiptOf(receipt.status()).value_or(Receipt{});
  }
}

}  // namespace vigil
