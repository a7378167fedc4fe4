#include "vigil/internal/write/writer.h"

#include <algorithm>
#include <cassert>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "engine/command/duration_check.h"
#include "engine/transaction/memory_limit.h"
#include "engine/transaction/transaction.h"
#include "vigil/internal/write/log_position.h"
#include "vigil/internal/write/transaction_impl.h"
#include "vigil/internal/write/versions.h"

namespace vigil {
namespace {

// Returns true if `error` must be withheld until a quorum has confirmed the data that caused it.
// For example, a quorum write may get kNotFound because of a delete that a failover could still
// undo. Returns false for a forwarded write (`mode.dedup`), because the forwarding code logs the
// error and waits for that record itself.
bool NeedsConfirmation(const absl::Status& error, Ack ack, const WriteMode& mode) {
  return IsQuorum(ack) && mode.dedup == nullptr &&
         (absl::IsAborted(error) || absl::IsNotFound(error) || absl::IsOutOfRange(error));
}

}  // namespace

[[gnu::flatten]] absl::Status Writer::Execute(const Command& command, Outcome& outcome,
                                              Await await) {
  static constexpr WriteMode kMode{.on_full = OnFull::kWait};
  absl::StatusOr<Written> written = Apply(command, kMode, outcome);
  if (!written.ok() || !written->ack.reached() || !written->ack.result_status.ok() ||
      !command.names_rule())
    return await(&written);
  outcome.receipt = written->ack.receipt;
  return absl::OkStatus();
}

absl::StatusOr<Written> Writer::Apply(const Command& command, const WriteMode& mode,
                                      Outcome& outcome) {
  if (internal::DependsOnOffer(command.ack)) return SettleAndApply(command, mode, outcome);
  if (!command.names_rule()) return ApplyOther(command, mode, outcome);
  return AdmitAndWrite(command, mode, [&](const Admitted& admitted) {
    if (!command.versions.empty()) [[unlikely]]
      return ExecuteWithVersions(command, mode, admitted, outcome);
    return engine_.Execute(command, outcome, ScopeOf(command, admitted.gate), admitted.deadline,
                           mode.dedup);
  });
}

// The gate keeps the engine from applying the command to another log than the one checked here.
[[gnu::noinline]] absl::StatusOr<uint64_t> Writer::ExecuteWithVersions(const Command& command,
                                                                       const WriteMode& mode,
                                                                       const Admitted& admitted,
                                                                       Outcome& outcome) {
  const SharedCommand failing = WithLostVersionsFailing(command, port_);
  return engine_.Execute(failing ? *failing : command, outcome, ScopeOf(command, admitted.gate),
                         admitted.deadline, mode.dedup);
}

[[gnu::flatten]] absl::StatusOr<Written> Writer::Apply(
    const Command& command, const WriteMode& mode,
    absl::FunctionRef<absl::StatusOr<uint64_t>(const Admitted&)> write) {
  return AdmitAndWrite(command, mode, write);
}

[[gnu::noinline]] absl::StatusOr<Written> Writer::SettleAndApply(Command command,
                                                                 const WriteMode& mode,
                                                                 Outcome& outcome) {
  if (command.kind != Command::Kind::kWait) {
    if (absl::Status s = admission_.CheckTimeout(command.ack, command.timeout); !s.ok()) return s;
  }
  const Ack unsettled = std::exchange(command.ack, admission_.Settle(command.ack));
  absl::StatusOr<Written> written = Apply(command, mode, outcome);
  command.ack = unsettled;
  if (written.ok() && outcome.popped && !written->ack.reached() && AwaitsFate(command)) {
    written->awaits_fate = true;
    written->deadline = MonoTime::InfiniteFuture();
  }
  return written;
}

[[gnu::noinline]] absl::StatusOr<Written> Writer::ApplyOther(const Command& command,
                                                             const WriteMode& mode,
                                                             Outcome& outcome) {
  using enum Command::Kind;
  if (command.kind == kCall) return Call(command, mode, outcome);
  if (command.kind == kWait) return Wait(command);
  if (command.kind == kTouch) return Touch(command);
  if (command.kind == kCacheFills) return Fill(command, mode, outcome);
  return absl::UnimplementedError("the kind of the command is unknown; nothing was applied");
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
  // `gate` identifies the current uninterrupted period in which the engine accepts writes. The
  // write is refused if that period ends. Read `gate` before the epoch, so that the period cannot
  // belong to a later epoch.
  uint64_t gate = engine_.gate();
  absl::StatusOr<Epoch> epoch = admission_.Admit(command, mode.on_full, deadline, mode.from_source);
  // Admit the write again if this node lost and regained the master role while Admit() waited.
  // Nothing is applied yet, so the write can still begin in the new epoch.
  if (epoch.ok() && engine_.gate() != gate) {
    gate = engine_.gate();
    epoch = admission_.Admit(command, mode.on_full, deadline, mode.from_source);
  }
  if (!epoch.ok()) return epoch.status();
  ack.epoch = *epoch;
  // If the write must not wait under back-pressure, give the engine a deadline in the past.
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
                                                 const absl::Status& result_status,
                                                 const Admitted& admitted, PendingAck& ack) {
  if (!result_status.ok() && !NeedsConfirmation(result_status, command.ack, mode))
    return Refusal(result_status, command);
  const absl::StatusOr<uint64_t> upto = IndexIfUnchanged(command, mode, admitted.deadline);
  if (!upto.ok()) return Refusal(upto.status(), command);
  // This write changed nothing, so its receipt combines the epoch in which it was admitted with the
  // index `upto`, which was obtained later. If this node lost and regained the master role in
  // between, no record has that epoch and index, and the write would appear to be lost. Report an
  // unknown outcome instead. The epoch is compared as well as gate(), because a cancelled handover
  // interrupts writes without beginning a new epoch.
  if (mode.dedup == nullptr && engine_.gate() != admitted.gate &&
      master_epoch() != admitted.epoch) {
    ack = {.result_status =
               absl::DeadlineExceededError("this node lost its role during the write, and became "
                                           "master again: the outcome of the write is unknown")};
    return absl::OkStatus();
  }
  RequestAck(command.ack, *upto, mode.defer_send, ack);
  ack.applied = false;
  ack.result_status = result_status;
  return absl::OkStatus();
}

// Returns the index that a write which changed nothing must wait for. If the write's result was
// logged to detect duplicates, that record is used. Otherwise a quorum write appends an empty
// record. Its commit proves that the data which the write saw survives any failover, and that no
// other master has acknowledged newer data. Other writes wait for the current end of the log.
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
  // The receipt must name the epoch that wrote the record. With the current epoch, the record of an
  // earlier master would look like a lost write.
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
  // Fail if the write is from an earlier epoch and this master's log lacks its record. The loss is
  // final only once this master has committed a record.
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
  // Clamp the index to the end of the log. Otherwise a made-up receipt could request a sync for
  // every future write.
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
  const uint64_t room = master_epoch() ? admission_.RoomForFills() : UINT64_MAX;
  if (room == 0) {
    admission_.CountDeferredFillBatch();
    return absl::UnavailableError(
        "the master takes no fills while its group is behind; nothing was applied");
  }
  internal::TupleReader in(command.arguments);
  const LogEnd began{{in.Unsigned()}, {in.Unsigned(), {in.Unsigned()}}};
  return AdmitAndWrite(command, mode, [&](const Admitted& admitted) {
    // The command stores values that a cache has loaded. Each value carries the log index at which
    // its load began, and is valid only if no invalidation has a higher index. Refuse loads that
    // began in another epoch: a failover may have shortened the log, so that a later invalidation
    // has a lower index.
    const bool is_of_this_epoch = began.SameEpochAs({port_.lineage(), admitted.epoch});
    FillsAnswer answer{.entry_bytes_max = FillBytesMax(port_.commit_point().followers)};
    uint64_t last = 0;
    port_.BeginBatch();
    const absl::Cleanup end_batch = [this] { port_.EndBatch(); };
    const uint64_t before = engine_.last_index();
    const uint64_t evictions_before = engine::MemoryLimit::EvictionsOfThisThread();
    uint64_t stored = 0;
    bool is_awaited = false;  // Other processes may wait for the value of a claimed load.
    const uint64_t bytes_before = engine_.appended_bytes();
    for (internal::TupleReader fills(command.value); !fills.done();) {
      if (stored > 0 && engine_.appended_bytes() - bytes_before >= room) {
        admission_.CountDeferredFillBatch();
        break;
      }
      const auto fill = fills.Read<EncodedFill>();
      const absl::StatusOr<FillResult> result =
          is_of_this_epoch && !answer.IsOversized(fill.entry.size()) ? FillOne(fill, admitted, last)
                                                                     : FillResult::kRefused;
      if (!result.ok()) break;
      answer.results.push_back(*result);
      stored += *result == FillResult::kStored;
      is_awaited |= fill.ends_claim;
    }
    internal::TupleWriter<>(outcome.tuple).Add(answer);
    // Hold the records, unless another write came in between. Only a CacheNode holds them. In other
    // groups, linearizable reads and the max_unreplicated_ bounds wait for the commit of any record.
    const uint64_t own = stored + engine::MemoryLimit::EvictionsOfThisThread() - evictions_before;
    if (admission_.caches_only() && !is_awaited && own > 0 && engine_.last_index() == before + own)
      port_.HoldFills(before, before + own);
    return absl::StatusOr<uint64_t>(last);
  });
}

absl::StatusOr<FillResult> Writer::FillOne(const EncodedFill& fill, const Admitted& admitted,
                                           uint64_t& last) {
  // Refuse a value whose load claims to have begun beyond the end of the log. Later invalidations
  // would have lower indexes, and so would not invalidate the value.
  engine::CacheEntry header;
  if (!header.DecodeHeader({.value = fill.entry, .version = engine::kOwnIndex}) ||
      header.load_index > engine_.last_index())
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
  // Run the procedure and determine its Ack inside `body`. The engine does not call `body` if it
  // recognizes a forwarded call as a duplicate, so a resent call does not run the procedure twice.
  const auto body = [&](engine::Transaction* transaction) {
    const absl::StatusOr<Ack> ack = RunProcedure(call, keys, *transaction, outcome);
    if (!ack.ok()) return ack.status();
    raised.ack = *ack;
    if (mode.dedup != nullptr) mode.dedup->always |= IsQuorum(*ack);
    return absl::OkStatus();
  };
  return AdmitAndWrite(raised, mode, [&](const Admitted& admitted) -> absl::StatusOr<uint64_t> {
    engine::TransactionScope scope = ScopeOf(call, admitted.gate);
    scope.keys = keys;
    internal::TupleReader in(call.arguments);
    in.String();
    in.Read(scope.all_keys);
    in.Read(scope.busy_after);
    if (absl::Status s = internal::CheckDuration("busy_after", scope.busy_after); !s.ok()) return s;
    return engine_.Transact(scope, body, admitted.deadline, mode.dedup);
  });
}

absl::StatusOr<Ack> Writer::RunProcedure(const Command& call, absl::Span<const KeyName> keys,
                                         engine::Transaction& transaction, Outcome& outcome) {
  TransactionImpl handle(transaction, {.ack = call.ack}, &port_);
  const std::string_view name = internal::TupleReader(call.arguments).String();
  ProcedureAnswer answer{.result = procedures_.Run(name, handle, keys, call.value)};
  answer.ack = admission_.Settle(handle.ack());
  if (!handle.misuse().ok()) answer = {call.ack, handle.misuse()};
  if (answer.ack != call.ack) {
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

void Writer::RequestAck(const Ack& wanted, uint64_t index, bool defer_send, PendingAck& pending) {
  pending.receipt.epoch = pending.epoch.number;
  pending.receipt.leader = pending.epoch.leader.value;
  pending.receipt.index = index;
  if (wanted == Ack::kMemory && !SyncsAll()) return;
  assert(!internal::DependsOnOffer(wanted));
  pending.to_in_sync = internal::AwaitsInSync(wanted);
  pending.is_in_sync_ack = pending.to_in_sync && IsQuorum(wanted);
  pending.to_disks_if_any = internal::AwaitsDisksIfAny(wanted);
  const Ack ack = internal::AckOf(internal::DurabilityOf(wanted), wanted.replicas());
  pending.to_disk = ack.level() == Ack::kDisk || SyncsAll();
  if (internal::IsCombined(ack)) {
    pending.combined = ack;
    pending.to_group = IsQuorum(ack) ? Ack(ack.level()) : Ack::Replicas(ack.replicas());
  } else if (ack != Ack::kDisk) {
    pending.to_group = ack;
  }
  const bool durable = pending.to_group == Ack::kQuorumDurable || pending.to_disks_if_any;
  port_.Want({.index = index,
              .disk = pending.to_disk,
              .quorum = pending.to_group == Ack::kQuorum && !durable,
              .held = ack.replicas() > 0,
              .durable = durable,
              .in_sync = pending.to_in_sync});
  if (!defer_send) port_.Flush();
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
