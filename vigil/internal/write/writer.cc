#include "vigil/internal/write/writer.h"

#include <algorithm>
#include <cassert>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "engine/transaction/transaction.h"
#include "vigil/internal/write/log_position.h"
#include "vigil/internal/write/transaction_impl.h"

namespace vigil {
namespace {

// The stored answer of a procedure has its Ack. Version 0.4 reads only the level of a combined one.
constexpr uint32_t kProtocolWithCombinedAcks = 8;

// Whether `error` was decided by the present data (kNotFound, say), and so must
// wait for the Ack like a write. With a dedup entry the decision is in a record,
// and the caller waits for that.
bool NeedsConfirmation(const absl::Status& error, Ack ack, const WriteMode& mode) {
  return IsQuorum(ack) && mode.dedup == nullptr &&
         (absl::IsAborted(error) || absl::IsNotFound(error) || absl::IsOutOfRange(error));
}

}  // namespace

[[gnu::flatten]] absl::Status Writer::Execute(const Command& command, Outcome& outcome,
                                              Await await) {
  static constexpr WriteMode kMode{.on_full = OnFull::kWait};
  absl::StatusOr<Written> written = Apply(command, kMode, outcome);
  if (!written.ok() || !written->ack.reached() || !written->ack.verdict.ok() ||
      !command.names_rule())
    return await(&written);
  outcome.receipt = written->ack.receipt;
  return absl::OkStatus();
}

absl::StatusOr<Written> Writer::Apply(const Command& command, const WriteMode& mode,
                                      Outcome& outcome) {
  if (!command.names_rule()) return ApplyOther(command, mode, outcome);
  return AdmitAndWrite(command, mode, [&](const Admitted& admitted) {
    return engine_.Execute(command, outcome, ScopeOf(command, admitted.gate), admitted.deadline,
                           mode.dedup);
  });
}

[[gnu::flatten]] absl::StatusOr<Written> Writer::Apply(
    const Command& command, const WriteMode& mode,
    absl::FunctionRef<absl::StatusOr<uint64_t>(const Admitted&)> write) {
  return AdmitAndWrite(command, mode, write);
}

[[gnu::noinline]] absl::StatusOr<Written> Writer::ApplyOther(const Command& command,
                                                             const WriteMode& mode,
                                                             Outcome& outcome) {
  using enum Command::Kind;
  if (command.kind == kCall) return Call(command, mode, outcome);
  if (command.kind == kWait) return Wait(command);
  if (command.kind == kTouch) return Touch(command);
  if (command.kind == kCacheFills) return Fill(command, mode, outcome);
  if (command.kind == kRevokePrefix) return Written();
  return absl::UnimplementedError(
      "this version has replaced GetOrLoad by vigil::Cache, and gives no leases; nothing was "
      "applied");
}

[[gnu::noinline]] bool Writer::Has(const LogPosition& receipt) const {
  return receipt.index <= engine_.last_index() && port_.EpochAt(receipt.index) == EpochOf(receipt);
}

int Writer::CountReplicas(const LogPosition& receipt) const {
  const replication::CommitPoint group = port_.commit_point();
  if (!group.epoch || (receipt.index != 0 && !Has(receipt))) return 0;
  return Holders(receipt.index, group);
}

template <typename Write>
absl::StatusOr<Written> Writer::AdmitAndWrite(const Command& command, const WriteMode& mode,
                                              Write write) {
  absl::StatusOr<Written> written(internal::kInPlace, Deadline(clock_, command.timeout));
  if (absl::Status s = AdmitAndWrite(command, mode, write, *written); !s.ok())
    written = std::move(s);
  return written;
}

template <typename Write>
absl::Status Writer::AdmitAndWrite(const Command& command, const WriteMode& mode, Write write,
                                   Written& written) {
  const Deadline& deadline = written.deadline;
  PendingAck& ack = written.ack;
  // Read before the epoch, so that it is never the gate of a later epoch.
  uint64_t gate = engine_.gate();
  absl::StatusOr<Epoch> epoch = admission_.Admit(command, mode.on_full, deadline, mode.from_source);
  // Admit() may have waited while this node became master again. Nothing is
  // applied yet, so the write can still begin in the new epoch.
  if (epoch.ok() && engine_.gate() != gate) {
    gate = engine_.gate();
    epoch = admission_.Admit(command, mode.on_full, deadline, mode.from_source);
  }
  if (!epoch.ok()) return epoch.status();
  ack.epoch = *epoch;
  // With a deadline in the past, the engine does not wait.
  static const Deadline past;
  const Deadline& engine_deadline = mode.on_full == OnFull::kWait ? deadline : past;
  const absl::StatusOr<uint64_t> index =
      write({engine_deadline, mode.gate != 0 ? mode.gate : gate, ack.epoch});
  if (!index.ok() || *index == 0)
    return Unchanged(command, mode, index.status(), {engine_deadline, gate, ack.epoch}, ack);
  RequestAck(command.ack, *index, mode.defer_send, ack);
  return absl::OkStatus();
}

[[gnu::noinline]] absl::Status Writer::Unchanged(const Command& command, const WriteMode& mode,
                                                 const absl::Status& verdict,
                                                 const Admitted& admitted, PendingAck& ack) {
  if (!verdict.ok() && !NeedsConfirmation(verdict, command.ack, mode))
    return Refusal(verdict, command);
  const absl::StatusOr<uint64_t> upto = IndexIfUnchanged(command, mode, admitted.deadline);
  if (!upto.ok()) return Refusal(upto.status(), command);
  // If the gate was opened again, the end of the log may be of a later epoch. A receipt
  // that names `epoch` would then be that of a lost write. (For a write's own record, the
  // engine compares the gate. A cancelled handover opens it again in the same epoch.)
  if (mode.dedup == nullptr && engine_.gate() != admitted.gate &&
      master_epoch() != admitted.epoch) {
    ack = {.verdict =
               absl::DeadlineExceededError("this node lost its role during the write, and became "
                                           "master again: the outcome of the write is unknown")};
    return absl::OkStatus();
  }
  RequestAck(command.ack, *upto, mode.defer_send, ack);
  ack.applied = false;
  ack.verdict = verdict;
  return absl::OkStatus();
}

// The write changed nothing, because of the data that it found. With a quorum
// Ack, no failover may contradict this answer, and the data must not be older
// than what another master has acknowledged. If an empty record, appended now,
// is committed, both are true. Other Acks wait for the end of the log.
absl::StatusOr<uint64_t> Writer::IndexIfUnchanged(const Command& command, const WriteMode& mode,
                                                  const Deadline& engine_deadline) {
  if (mode.dedup != nullptr && mode.dedup->index != 0) return mode.dedup->index;
  if (!IsQuorum(command.ack)) return engine_.last_index();
  return engine_.AppendEmpty(engine_deadline.at());
}

[[gnu::noinline]] absl::Status Writer::Refusal(const absl::Status& error, const Command& command) {
  admission_.Count(error, command);
  return absl::IsFailedPrecondition(error) ? port_.NotMaster() : error;
}

absl::StatusOr<Written> Writer::Rejoin(uint64_t index, Ack ack, absl::Duration timeout) {
  // With the present epoch, the receipt of an earlier master's record would be
  // that of a lost write.
  const Epoch author = port_.EpochAt(index);
  const absl::StatusOr<Epoch> epoch = admission_.CheckAck(ack);
  if (!epoch.ok()) return epoch.status();
  Written written({clock_, timeout}, *epoch);
  RequestAck(ack, index, /*defer_send=*/true, written.ack);
  written.ack.receipt = {ToLogPosition({author, index}), Ack::kMemory};
  return written;
}

[[gnu::noinline]] absl::StatusOr<Written> Writer::Wait(const Command& command) {
  const LogPosition& receipt = command.receipt;
  const absl::StatusOr<Epoch> epoch = admission_.CheckAck(command.ack, receipt.index);
  if (!epoch.ok()) return epoch.status();
  const Epoch author = EpochOf(receipt);
  if (absl::Status s = CheckHasLeader(author); !s.ok()) return s;
  if (*epoch < author) {
    return absl::UnavailableError(absl::StrCat("this node is master of epoch ", epoch->number,
                                               ", and epoch ", receipt.epoch,
                                               " has begun: it will follow the new master"));
  }
  // A later master answers for records of earlier epochs that its log has.
  if (*epoch != author && port_.EpochAt(receipt.index) != author) {
    const replication::CommitPoint group = port_.commit_point();
    if (group.epoch != *epoch || group.index == 0) {
      return absl::UnavailableError(
          "the new master does not have this write, but has committed nothing yet, so another "
          "failover may bring it back; ask again");
    }
    return absl::AbortedError(absl::StrCat("this node is master of epoch ", epoch->number,
                                           ", and does not have this write of epoch ",
                                           receipt.epoch, ": it is lost"));
  }
  // An invented receipt must not ask for a sync of every write that is yet to come.
  const uint64_t known = std::min(receipt.index, engine_.last_index());
  Written written({clock_, command.timeout}, *epoch);
  RequestAck(command.ack, known, /*defer_send=*/false, written.ack);
  written.ack.receipt = {receipt, Ack::kMemory};
  return written;
}

[[gnu::noinline]] Written Writer::Touch(const Command& command) {
  ForEachKey(command, [&](const KeyName& key) {
    if (engine::IsDeclarable(key.database, engine_.limits().databases)) engine_.MarkUsed(key);
  });
  return Written();
}

[[gnu::noinline]] absl::StatusOr<Written> Writer::Fill(const Command& command,
                                                       const WriteMode& mode, Outcome& outcome) {
  if (master_epoch() && !admission_.AdmitsFills()) {
    return absl::UnavailableError(
        "the master takes no fills while its group is behind; nothing was applied");
  }
  internal::TupleReader in(command.arguments);
  const LogEnd began{{in.Unsigned()}, {in.Unsigned(), {in.Unsigned()}}};
  return AdmitAndWrite(command, mode, [&](const Admitted& admitted) {
    // An invalidation of another epoch may have a lower index than the load's position.
    const bool is_of_this_epoch = began.SameEpochAs({port_.lineage(), admitted.epoch});
    internal::TupleWriter<> results(outcome.tuple);
    uint64_t last = 0;
    for (internal::TupleReader fills(command.value); !fills.done();) {
      const auto fill = fills.Read<EncodedFill>();
      const absl::StatusOr<FillResult> result =
          is_of_this_epoch ? FillOne(fill, admitted, last) : FillResult::kRefused;
      if (!result.ok()) break;
      results.Item(*result);
    }
    results.End();
    return absl::StatusOr<uint64_t>(last);
  });
}

absl::StatusOr<FillResult> Writer::FillOne(const EncodedFill& fill, const Admitted& admitted,
                                           uint64_t& last) {
  // No later invalidation could outdate an entry with a position beyond the log.
  engine::CacheEntry header;
  if (!header.DecodeHeader({.value = fill.entry, .version = engine::kOwnIndex}) ||
      header.position > engine_.last_index())
    return FillResult::kRefused;
  internal::Request request = FillRequest(fill);
  Outcome outcome;
  const absl::StatusOr<uint64_t> index =
      engine_.Execute(request.command(), outcome, {.gate = admitted.gate}, admitted.deadline);
  if (index.ok()) {
    last = std::max(last, *index);
    return outcome.As<bool>() ? FillResult::kStored : FillResult::kOutdated;
  }
  const bool is_about_the_fill = absl::IsInvalidArgument(index.status()) ||
                                 engine::ReasonIn(index.status()) == Reason::kOutOfMemory;
  if (is_about_the_fill) return FillResult::kRefused;
  return index.status();
}

[[gnu::noinline]] absl::StatusOr<Written> Writer::Call(const Command& call, const WriteMode& mode,
                                                       Outcome& outcome) {
  std::vector<KeyName> keys;
  absl::Status valid;
  ForEachKey(call, [&](const KeyName& key) {
    valid.Update(engine::CheckDeclared(key, engine_.limits().databases));
    keys.push_back(key);
  });
  if (!valid.ok()) return valid;
  Command raised = call;
  // All is decided in here, because the engine may know this call already.
  const auto body = [&](engine::Transaction* transaction) {
    const absl::StatusOr<Ack> ack = RunProcedure(call, keys, *transaction, outcome);
    if (!ack.ok()) return ack.status();
    raised.ack = *ack;
    if (mode.dedup != nullptr) mode.dedup->always |= IsQuorum(*ack);
    return absl::OkStatus();
  };
  return AdmitAndWrite(raised, mode, [&](const Admitted& admitted) {
    engine::TransactionScope scope = ScopeOf(call, admitted.gate);
    scope.keys = keys;
    internal::TupleReader in(call.arguments);
    in.String();
    in.Read(scope.all_keys);
    in.Read(scope.busy_after);
    return engine_.Transact(scope, body, admitted.deadline, mode.dedup);
  });
}

absl::StatusOr<Ack> Writer::RunProcedure(const Command& call, absl::Span<const KeyName> keys,
                                         engine::Transaction& transaction, Outcome& outcome) {
  TransactionImpl handle(transaction, {.ack = call.ack});
  const std::string_view name = internal::TupleReader(call.arguments).String();
  ProcedureAnswer answer{.result = procedures_.Run(name, handle, keys, call.value)};
  answer.ack = handle.ack();
  if (!handle.misuse().ok()) answer = {call.ack, handle.misuse()};
  if (answer.ack != call.ack) {
    if (internal::IsCombined(answer.ack) &&
        !engine_.limits().formats.Allows(kProtocolWithCombinedAcks)) {
      return absl::UnavailableError(
          "the procedure needs both a number of replicas and another Ack, which version 0.4 could "
          "not honour after a failover; nothing was applied. Run `vigil-cli upgrade finish` first");
    }
    if (const auto admitted = admission_.CheckAck(answer.ack); !admitted.ok())
      return admitted.status();
  }
  engine::Draft& draft = transaction.draft();
  if (!answer.result.ok()) draft.Clear();
  answer.changed = !draft.empty();
  outcome.tuple.assign(answer.Encode());
  outcome.popped = answer.changed && transaction.popped();
  const absl::Status fits =
      transaction.CheckRecordSize(draft.logged_bytes() + outcome.tuple.size());
  if (!fits.ok()) return fits;
  return answer.ack;
}

void Writer::RequestAck(const Ack& ack, uint64_t index, bool defer_send, PendingAck& pending) {
  pending.receipt.epoch = pending.epoch.number;
  pending.receipt.leader = pending.epoch.leader.value;
  pending.receipt.index = index;
  if (!Waits(ack)) return;
  pending.to_disk = ack.level() == Ack::kDisk || SyncsAll();
  if (internal::IsCombined(ack)) {
    pending.combined = ack;
    pending.to_group = IsQuorum(ack) ? Ack(ack.level()) : Ack::Replicas(ack.replicas());
    if (IsQuorum(ack)) port_.AskHeld(index);
  } else if (ack != Ack::kDisk) {
    pending.to_group = ack;
  }
  if (pending.to_disk) port_.RequestSync(index);
  switch (pending.to_group.level()) {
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
    case Ack::kDefault:
      assert(false && "an entry point of the API has not resolved it");
  }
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
