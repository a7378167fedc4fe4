#include "vigil/node/transactions.h"

#include <exception>

#include "absl/container/inlined_vector.h"
#include "engine/transaction.h"
#include "vigil/write/expiry.h"
#include "vigil/write/transaction_impl.h"

namespace vigil {

using TransactionMode = engine::TransactionScope::Mode;

struct Transactions::Call {
  Call(absl::Span<const KeyName> declared, Transaction::Body run,
       const TransactOptions& given, int databases)
      : body(run), options(given), ack(given.ack) {
    valid = CheckTransactOptions(given);
    for (const KeyName& key : declared) {
      if (key.database < 0 || key.database >= databases)
        valid = CheckDatabase(key.database, databases);
      keys.push_back({key.name, key.database});
    }
  }

  const Transaction::Body body;
  const TransactOptions& options;
  absl::InlinedVector<engine::TransactionScope::Key, 8> keys;
  absl::Status valid;
  // Of the last run of the body: what it returned, and the Ack that it needs.
  absl::Status verdict;
  Ack ack;
  bool popped = false;
};

absl::StatusOr<uint64_t> Transactions::Run(Call& call, TransactionMode mode,
                                           MonoTime deadline,
                                           Proposal* proposal) {
  bool given_up = false;  // by the body alone
  // A read invalidates nothing. For a proposal, its checks do so on the master.
  const std::function<void(const Command&)> none;
  const auto& on_command =
      mode == TransactionMode::kWrite ? ports_.commands.on_command() : none;
  const auto run = [&](engine::Transaction* transaction) -> absl::Status {
    TransactionImpl handle(*transaction, ports_.databases, on_command,
                           call.options);
    call.verdict = call.body(handle);
    call.ack = handle.ack();
    call.popped = transaction->popped();
    if (!handle.misuse().ok()) {
      call.verdict = handle.misuse();
      call.ack = call.options.ack;
    }
    // It was admitted for a weaker Ack. A proposal is admitted by the master.
    if (mode == TransactionMode::kWrite && call.ack != call.options.ack) {
      const auto admitted = ports_.commands.admission().CheckAck(call.ack);
      if (!admitted.ok()) return admitted.status();
    }
    given_up = !call.verdict.ok() && transaction->status().ok();
    if (proposal != nullptr) {
      transaction->ForEachProposed(
          /*with_effects=*/call.verdict.ok(),
          [&](const engine::Mutation& each) {
            proposal->operations.Add(ProposedOperation(each));
          });
    }
    return call.verdict;
  };
  absl::StatusOr<uint64_t> index =
      ports_.engine.Transact({.keys = call.keys,
                              .all_keys = call.options.all_keys,
                              .mode = mode,
                              .busy_after = call.options.busy_after},
                             run, deadline);
  if (given_up) return 0;
  return index;
}

absl::Status Transactions::RunReadOnly(Call& call) {
  if (absl::Status s = ports_.check_data(); !s.ok()) return s;
  const auto ran = Run(call, TransactionMode::kRead, MonoTime{});
  if (!ran.ok()) return ran.status();
  // A full sync may have freed the data meanwhile.
  if (absl::Status s = ports_.check_data(); !s.ok()) return s;
  return std::move(call.verdict);
}

absl::StatusOr<Written> Transactions::RunOnMaster(Call& call,
                                                  absl::Duration timeout) {
  const bool waits = timeout > absl::ZeroDuration();
  Command command{.ack = call.options.ack, .timeout = timeout};
  return ports_.commands.writer().Apply(
      command,
      {.on_full = waits ? OnFull::kWait : OnFull::kRefuse,
       .defer_send = !waits,
       .gives_way = call.options.gives_way,
       .keys = call.keys},
      [&](MonoTime deadline) {
        absl::StatusOr<uint64_t> index =
            Run(call, TransactionMode::kWrite, deadline);
        command.ack = call.ack;
        return index;
      });
}

absl::StatusOr<TransactResult> Transactions::Transact(
    absl::Span<const KeyName> keys, Transaction::Body body,
    const TransactOptions& options) {
  Call call(keys, body, options, ports_.databases);
  if (!call.valid.ok()) return call.valid;
  if (options.read_only) {
    if (absl::Status s = RunReadOnly(call); !s.ok()) return s;
    return TransactResult{};
  }
  const absl::StatusOr<Written> written =
      RunOnMaster(call, absl::ZeroDuration());
  if (!written.ok()) return written.status();
  if (!call.verdict.ok()) return call.verdict;
  const PendingAck& ack = written->ack;
  if (!ack.verdict.ok()) return ack.verdict;
  return TransactResult{.receipt = ack.receipt,
                        .changed = ack.applied,
                        .pending = !ack.reached(),
                        .ack = call.ack,
                        .popped = call.popped};
}

absl::StatusOr<Receipt> Transactions::Update(absl::Span<const KeyName> keys,
                                             Transaction::Body body,
                                             const TransactOptions& options) {
  Call call(keys, body, options, ports_.databases);
  if (!call.valid.ok()) return call.valid;
  if (options.read_only) {
    if (absl::Status s = RunReadOnly(call); !s.ok()) return s;
    return Receipt{};
  }
  const MonoTime deadline = ports_.clock.Mono() + options.timeout;
  absl::StatusOr<Written> written = RunOnMaster(call, options.timeout);
  if (ports_.commands.forwarder().Takes(written.status(), options.timeout))
    return RunOnReplica(call, deadline);
  if (!written.ok()) return written.status();
  if (!call.verdict.ok()) written->ack.verdict = call.verdict;
  return ports_.commands.AwaitAck(written->ack, written->deadline);
}

absl::StatusOr<Receipt> Transactions::RunOnReplica(Call& call,
                                                   MonoTime deadline) {
  return ProposeUntilAccepted(
      [&](int losses) { return Propose(call, losses > 0, deadline); },
      [&](const Command& batch) { return ports_.commands.Execute(batch); },
      ports_.clock, deadline);
}

absl::StatusOr<Proposal> Transactions::Propose(Call& call, bool catch_up,
                                               MonoTime deadline) {
  const Freshness freshness =
      catch_up ? Freshness::MaxStaleness(absl::ZeroDuration())
               : Freshness::Local();
  Proposal proposal;
  absl::Status ran;
  std::exception_ptr thrown;  // must not unwind the reader
  uint64_t swapped_at = 0;
  const auto propose = [&] {
    proposal = {};
    swapped_at = ports_.engine.last_swap_index();
    try {
      ran = Run(call, TransactionMode::kPropose, deadline, &proposal).status();
    } catch (...) {
      thrown = std::current_exception();
    }
  };
  const absl::StatusOr<ReadPoint> point =
      ports_.reader.Read(freshness, propose, deadline - ports_.clock.Mono());
  if (thrown) std::rethrow_exception(thrown);
  if (!point.ok()) return point.status();
  if (absl::IsFailedPrecondition(ran)) return ports_.commands.NotMaster();
  if (!ran.ok()) return ran;
  proposal.point = *point;
  proposal.verdict = call.verdict;
  proposal.ack = call.ack;
  // `point` may be after the body, and the master looks for swaps only after that.
  proposal.stale = ports_.engine.last_swap_index() != swapped_at;
  if (proposal.stale) proposal.operations = {};
  return proposal;
}

}  // namespace vigil
