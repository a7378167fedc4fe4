#include "vigil/internal/write/writer.h"

#include <algorithm>
#include <functional>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "engine/transaction/transaction.h"
#include "vigil/internal/write/transaction_impl.h"

namespace vigil {
namespace {

// Whether `error` was decided by the present data (kNotFound, say), and so must
// wait for the Ack like a write. With a dedup entry the decision is in a record,
// and the caller waits for that.
bool NeedsConfirmation(const absl::Status& error, Ack ack,
                       const WriteMode& mode) {
  return IsQuorum(ack) && mode.dedup == nullptr &&
         (absl::IsAborted(error) || absl::IsNotFound(error) ||
          absl::IsOutOfRange(error));
}

}  // namespace

absl::StatusOr<Written> Writer::Apply(const Command& command,
                                      const WriteMode& mode) {
  if (command.kind == Command::Kind::kWait) return Wait(command);
  if (command.kind == Command::Kind::kLease ||
      command.kind == Command::Kind::kRevokePrefix)
    return Lease(command);
  if (command.kind == Command::Kind::kFill) return Fill(command, mode);
  if (command.kind == Command::Kind::kCall) return Call(command, mode);
  if (command.kind == Command::Kind::kTouch) return Touch(command);
  leases_.Revoke(command);
  PreparedCommand prepared(command, databases_, clock_);
  if (!prepared.status().ok()) return prepared.status();
  return AdmitAndWrite(command, mode, [&](Admitted& admitted) {
    // Its versions are those of another log. The engine must still decide: it may
    // know this write already, or have to record the refusal (DedupEntry).
    if (command.kind == Command::Kind::kBatch && command.receipt.index != 0 &&
        !Has(command.receipt)) {
      prepared.AddFailingCheck();
    }
    return prepared.ApplyTo(engine_, admitted.deadline, mode.dedup,
                            admitted.outcome);
  });
}

absl::StatusOr<Written> Writer::Apply(
    const Command& command, const WriteMode& mode,
    absl::FunctionRef<absl::StatusOr<uint64_t>(MonoTime, uint64_t)> write) {
  return AdmitAndWrite(command, mode, [&](Admitted& admitted) {
    admitted.is_gated = true;
    return write(admitted.deadline, admitted.gate);
  });
}

bool Writer::Has(const Receipt& receipt) const {
  return receipt.index <= engine_.last_index() &&
         port_.EpochAt(receipt.index).number == receipt.epoch;
}

int Writer::CountReplicas(const Receipt& receipt) const {
  const replication::CommitPoint group = port_.commit_point();
  if (!group.epoch || (receipt.index != 0 && !Has(receipt))) return 0;
  return Holders(receipt.index, group);
}

template <typename Write>
absl::StatusOr<Written> Writer::AdmitAndWrite(const Command& command,
                                              const WriteMode& mode,
                                              Write write) {
  Written written;
  written.deadline = clock_.Mono() + command.timeout;
  // Read before the epoch, so that it is never the gate of a later epoch.
  uint64_t gate = engine_.gate();
  absl::StatusOr<Epoch> epoch = admission_.Admit(
      command, mode.on_full, written.deadline, mode.from_source);
  // Admit() may have waited while this node became master again. Nothing is
  // applied yet, so the write can still begin in the new epoch.
  if (epoch.ok() && engine_.gate() != gate) {
    gate = engine_.gate();
    epoch = admission_.Admit(command, mode.on_full, written.deadline,
                             mode.from_source);
  }
  if (!epoch.ok()) return epoch.status();
  // With a deadline in the past, the engine does not wait.
  const MonoTime engine_deadline =
      mode.on_full == OnFull::kWait ? written.deadline : MonoTime{};
  Admitted admitted{engine_deadline, gate, written.outcome, /*is_gated=*/false};
  const absl::StatusOr<uint64_t> index = write(admitted);
  if (!index.ok() && !NeedsConfirmation(index.status(), command.ack, mode))
    return Refusal(index.status(), command);
  const bool applied = index.ok() && *index != 0;
  const absl::StatusOr<uint64_t> upto =
      applied ? *index : IndexIfUnchanged(command, mode, engine_deadline);
  if (!upto.ok()) return Refusal(upto.status(), command);
  // If the gate was opened again, the record may be of a later epoch. A receipt
  // that names `epoch` would then be that of a lost write. (The engine itself
  // compares the gate of a dedup entry. A cancelled handover opens it again in
  // the same epoch.)
  if (mode.dedup == nullptr && !(applied && admitted.is_gated) &&
      engine_.gate() != gate && master_epoch() != *epoch) {
    written.ack.verdict = absl::DeadlineExceededError(
        "this node lost its role during the write, and became master again: "
        "the outcome of the write is unknown");
    return written;
  }
  written.ack = RequestAck(command.ack, *epoch, *upto, mode.defer_send);
  written.ack.applied = applied;
  if (!index.ok()) written.ack.verdict = index.status();
  return written;
}

// The write changed nothing, because of the data that it found. With a quorum
// Ack, no failover may contradict this answer, and the data must not be older
// than what another master has acknowledged. If an empty record, appended now,
// is committed, both are true. Other Acks wait for the end of the log.
absl::StatusOr<uint64_t> Writer::IndexIfUnchanged(const Command& command,
                                                  const WriteMode& mode,
                                                  MonoTime engine_deadline) {
  if (mode.dedup != nullptr && mode.dedup->index != 0) return mode.dedup->index;
  if (!IsQuorum(command.ack)) return engine_.last_index();
  return engine_.AppendEmpty(engine_deadline);
}

absl::Status Writer::Refusal(const absl::Status& error,
                             const Command& command) {
  admission_.Count(error, command);
  return absl::IsFailedPrecondition(error) ? port_.NotMaster() : error;
}

absl::StatusOr<Written> Writer::Rejoin(uint64_t index, Ack ack,
                                       absl::Duration timeout) {
  // With the present epoch, the receipt of an earlier master's record would be
  // that of a lost write.
  const Epoch author = port_.EpochAt(index);
  const absl::StatusOr<Epoch> epoch = admission_.CheckAck(ack);
  if (!epoch.ok()) return epoch.status();
  Written written{.ack = RequestAck(ack, *epoch, index),
                  .deadline = clock_.Mono() + timeout};
  written.ack.receipt.epoch = author.number;
  return written;
}

absl::StatusOr<Written> Writer::Wait(const Command& command) {
  const Receipt& receipt = command.receipt;
  const absl::StatusOr<Epoch> epoch =
      admission_.CheckAck(command.ack, receipt.index);
  if (!epoch.ok()) return epoch.status();
  if (epoch->number < receipt.epoch) {
    return absl::UnavailableError(absl::StrCat(
        "this node is master of epoch ", epoch->number, ", and epoch ",
        receipt.epoch, " has begun: it will follow the new master"));
  }
  // A later master answers for records of earlier epochs that its log has.
  if (epoch->number != receipt.epoch &&
      port_.EpochAt(receipt.index).number != receipt.epoch) {
    const replication::CommitPoint group = port_.commit_point();
    if (group.epoch != *epoch || group.index == 0) {
      return absl::UnavailableError(
          "the new master does not have this write, but has committed nothing "
          "yet, so another failover may bring it back; ask again");
    }
    return absl::AbortedError(
        absl::StrCat("this node is master of epoch ", epoch->number,
                     ", and does not have this write of epoch ", receipt.epoch,
                     ": it is lost"));
  }
  // An invented receipt must not ask for a sync of every write that is yet to come.
  const uint64_t known = std::min(receipt.index, engine_.last_index());
  Written written{.ack = RequestAck(command.ack, *epoch, known),
                  .deadline = clock_.Mono() + command.timeout};
  written.ack.receipt.epoch = receipt.epoch;
  written.ack.receipt.index = receipt.index;
  return written;
}

Written Writer::Touch(const Command& command) {
  ForEachKey(command, [&](const KeyName& key) {
    if (CheckDatabase(key.database, databases_).ok()) engine_.MarkUsed(key);
  });
  return {};
}

// The lease is the `size` of the result; `applied`: it was claimed for command.ttl.
// The receipt is the end of the log: a
// replica that has it sees the value of a fill that has just ended.
absl::StatusOr<Written> Writer::Lease(const Command& command) {
  // Read before the epoch, so that it is never the gate of a later epoch.
  const uint64_t gate = engine_.gate();
  const absl::StatusOr<Epoch> epoch = admission_.CheckAck(Ack::kMemory);
  if (!epoch.ok()) return epoch.status();
  Written written;
  if (command.kind == Command::Kind::kRevokePrefix) {
    leases_.RevokePrefix(command.operation);
    // A fill that has just found its lease valid must end first, or the caller's scan
    // would miss its key.
    const auto barrier = engine_.Transact(
        {.all_keys = true, .mode = engine::TransactionScope::Mode::kRead},
        [](engine::Transaction*) { return absl::OkStatus(); }, MonoTime{});
    if (!barrier.ok()) return barrier.status();
  } else {
    written.outcome.first.size = leases_.Acquire(command.operation, gate);
    written.outcome.first.applied =
        command.ttl > absl::ZeroDuration() &&
        leases_.Claim(command.operation, written.outcome.first.size,
                      clock_.Mono(), command.ttl);
  }
  written.ack.epoch = *epoch;
  written.ack.receipt = {.epoch = epoch->number, .index = engine_.last_index()};
  return written;
}

// A transaction, because the lease must be checked under the lock of the key.
absl::StatusOr<Written> Writer::Fill(const Command& command,
                                     const WriteMode& mode) {
  const Operation& set = command.operation;
  if (absl::Status s = CheckDatabase(set.database, databases_); !s.ok())
    return s;
  const KeyName key{set.key, set.database};
  absl::StatusOr<Written> written =
      AdmitAndWrite(command, mode, [&](Admitted& admitted) {
        const auto body =
            [&](engine::Transaction* transaction) -> absl::Status {
          Command conditional =
              Command::Of(set, WriteOptions{.database = set.database});
          if (!leases_.Holds(set, command.lease, engine_.gate())) {
            // No key both has version 0 and exists. Its value is still returned.
            conditional.operation.when = When::kIfPresent;
            conditional.operation.if_version = 0;
          }
          const PreparedCommand prepared(conditional, databases_, clock_);
          if (!prepared.status().ok()) return prepared.status();
          absl::StatusOr<Outcome> decided = prepared.ApplyTo(*transaction);
          if (!decided.ok()) return decided.status();
          admitted.outcome = *std::move(decided);
          return absl::OkStatus();
        };
        return engine_.Transact({.keys = {&key, 1}}, body, admitted.deadline);
      });
  // Not after a late fill: a newer load may have the lease by now.
  if (leases_.Holds(set, command.lease, engine_.gate()))
    leases_.Revoke(command);
  return written;
}

absl::StatusOr<Written> Writer::Call(const Command& call,
                                     const WriteMode& mode) {
  if (call.batch->size() == 0)
    return absl::InvalidArgumentError("the call names no procedure");
  std::vector<KeyName> keys;
  absl::Status valid;
  ForEachKey(call, [&](const KeyName& key) {
    valid.Update(CheckDatabase(key.database, databases_));
    keys.push_back(key);
  });
  if (!valid.ok()) return valid;
  Command raised = call;
  return AdmitAndWrite(raised, mode, [&](Admitted& admitted) {
    const bool stale = call.receipt.index != 0 && !Has(call.receipt);
    // All is decided in here, because the engine may know this call already.
    const auto body = [&](engine::Transaction* transaction) {
      if (stale)
        return absl::AbortedError(
            "a failover has lost what the caller had read; nothing was "
            "applied");
      const absl::StatusOr<Ack> ack = RunProcedure(call, keys, *transaction);
      if (!ack.ok()) return ack.status();
      raised.ack = *ack;
      if (mode.dedup != nullptr) mode.dedup->always |= IsQuorum(*ack);
      admitted.outcome = ToOutcome(transaction->results());
      return absl::OkStatus();
    };
    admitted.is_gated = true;
    return engine_.Transact({.keys = keys,
                             .all_keys = call.all_keys,
                             .busy_after = call.ttl,
                             .read_at = call.receipt.index,
                             .gate = admitted.gate},
                            body, admitted.deadline, mode.dedup);
  });
}

absl::StatusOr<Ack> Writer::RunProcedure(const Command& call,
                                         absl::Span<const KeyName> keys,
                                         engine::Transaction& transaction) {
  const std::function<void(const Command&)> revoke =
      [this](const Command& each) { leases_.Revoke(each); };
  TransactionImpl handle(transaction, databases_, revoke, {.ack = call.ack});
  const Operation message = (*call.batch)[0];
  ProcedureAnswer answer{
      .result = procedures_.Run(message.key, handle, keys, message.value)};
  answer.ack = handle.ack();
  if (!handle.misuse().ok()) answer = {call.ack, handle.misuse()};
  if (answer.ack != call.ack) {
    if (const auto admitted = admission_.CheckAck(answer.ack); !admitted.ok())
      return admitted.status();
  }
  if (!answer.result.ok()) transaction.Discard();
  const bool applied =
      !transaction.batch().empty() || transaction.changes_databases();
  transaction.results().push_back({.applied = applied,
                                   .tuple = answer.Encode(),
                                   .popped = applied && transaction.popped()});
  return answer.ack;
}

PendingAck Writer::RequestAck(Ack ack, const Epoch& epoch, uint64_t index,
                              bool defer_send) {
  // After a failure of the disk, only writes with Ack::kDisk wait for it.
  const bool synced_anyway =
      sync_all_ && !engine_.memory_only() && engine_.storage_health().ok();
  PendingAck pending{.epoch = epoch,
                     .receipt = {.epoch = epoch.number, .index = index},
                     .to_disk = ack == Ack::kDisk || synced_anyway};
  if (ack != Ack::kDisk) pending.to_group = ack;
  if (pending.to_disk) port_.RequestSync(index);
  switch (pending.to_group.level) {
    case Ack::kMemory:
    case Ack::kDisk:
      break;
    case Ack::kReplicas:
      port_.AskHeld(index);
      break;
    case Ack::kQuorum:
      if (!defer_send) port_.AskQuorum();
      break;
    case Ack::kQuorumDurable:
      port_.AskDurable(index);
      port_.RequestSync(index);
      break;
  }
  return pending;
}

AckProgress Writer::progress() const {
  const uint64_t durable = engine_.durable_index();
  AckProgress progress{.durable = durable,
                       .group = port_.commit_point(),
                       .health = engine_.health(),
                       .disk = engine_.storage_health()};
  if (!progress.group.epoch) progress.ended = port_.ended_epoch();
  return progress;
}

}  // namespace vigil
