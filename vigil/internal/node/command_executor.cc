#include "vigil/internal/node/command_executor.h"

#include <cassert>
#include <utility>

#include "engine/command/duration_check.h"
#include "vigil/internal/forward/write_order.h"
#include "vigil/internal/write/turn_waiter.h"

namespace vigil {
namespace {

constexpr engine::TransactionScope kReadOnly{.mode = engine::TransactionScope::Mode::kRead};

[[gnu::cold, gnu::noinline]] absl::Status ClosingError() {
  return absl::CancelledError("the node is being destroyed; nothing was applied");
}

absl::StatusOr<Outcome> OrStatus(const absl::Status& status, Outcome& outcome) {
  if (!status.ok()) return status;
  return std::move(outcome);
}

}  // namespace

CommandExecutor::CommandExecutor(const Ports& ports, const Options& options)
    : engine_(ports.engine),
      replicator_(ports.replicator),
      clock_(ports.clock),
      default_ack_(options.default_ack),
      default_timeout_(options.default_timeout),
      presence_(ports.presence),
      staleness_(ports.staleness),
      port_(engine_, replicator_, ports.not_master),
      writer_(engine_, port_, ports.clock, options.writer),
      forwarder_(std::make_shared<Forwarder>(options.forwarder, ports.transport, &replicator_,
                                             &server_, ports.clock)),
      acks_(std::make_shared<AckWaiter>([this] { return writer_.progress(); }, engine_.durable(),
                                        &ports.callbacks, ports.clock,
                                        options.max_async_operations)),
      turns_(std::make_shared<TurnWaiter>(engine_, *acks_, clock_)),
      server_(engine_, replicator_, writer_, ports.clock, options.forwarder.core.writes_max) {
  acks_->AlsoRun([turns = turns_] { return turns->Run(); });
  acks_->OnMissedQuorum([this] { staleness_.OnMissedQuorum(); });
  server_.OnMissedQuorum([this] { staleness_.OnMissedQuorum(); });
}

[[gnu::noinline]] absl::Status CommandExecutor::Read(const Command& command, Outcome& outcome) {
  if (!presence_.HasData()) return presence_.NoData();
  if (!staleness_.Allows()) return staleness_.Refusal();
  const uint64_t epoch_id = replicator_.epoch_id();
  absl::StatusOr<uint64_t> read = engine_.Execute(command, outcome, kReadOnly);
  outcome.epoch_id = replicator_.EpochIdSince(epoch_id);
  if (recent_reads_.open())
    ForEachKey(command, [this](const KeyName& key) { recent_reads_.Note(key); });
  // Check again, because a full sync may have freed the data during the read.
  if (!presence_.HasData()) return presence_.NoData();
  return std::move(read).status();
}

absl::Status CommandExecutor::Execute(const Command& command, Outcome& outcome) {
  if (internal::HasNotADuration(command)) [[unlikely]]
    return internal::NotADurationError(command);
  if (command.wait > absl::ZeroDuration()) return AwaitElement(command, outcome);
  if (command.kind == Command::Kind::kRead) return Read(command, outcome);
  const InFlightCounter::Token counted = CountIfAwaitsFate(command);
  if (counted && forwarder_->draining()) [[unlikely]]
    return ClosingError();
  if (forwarder_->has_predecessors()) {
    return AwaitOrForward(command, ApplyInOrder(command, {.on_full = OnFull::kWait}, outcome),
                          outcome);
  }
  return writer_.Execute(command, outcome, [&](absl::StatusOr<Written>* written) {
    return AwaitOrForward(command, std::move(*written), outcome);
  });
}

absl::Status CommandExecutor::AwaitOrForward(const Command& command,
                                             absl::StatusOr<Written>&& written, Outcome& outcome) {
  if (written.ok()) {
    const absl::StatusOr<Receipt> receipt = AwaitAck(*written);
    if (!written->awaits_fate || !absl::IsDeadlineExceeded(receipt.status()))
      return Conclude(command, receipt, outcome);
    return TakeOutcome(forwarder_->AwaitFate(command, outcome, receipt.status()), outcome);
  }
  if (!forwarder_->Takes(written.status(), command.timeout)) return written.status();
  return TakeOutcome(forwarder_->Await(command), outcome);
}

std::optional<uint64_t> CommandExecutor::GateAfterPredecessor() const {
  const std::optional<WriteId> predecessor = forwarder_->PredecessorForThisThread();
  return predecessor ? GateAfter(writer_, forwarder_->session(), *predecessor) : 0;
}

absl::StatusOr<Written> CommandExecutor::ApplyInOrder(const Command& command, WriteMode mode,
                                                      Outcome& outcome) {
  const std::optional<uint64_t> gate = GateForThisThread();
  // The error that names the master is slow to build, and no caller sees it if the write is forwarded.
  if (!gate) return forwarder_->Takes(to_forward_, command.timeout) ? to_forward_ : NotMaster();
  mode.gate = *gate;
  return writer_.Apply(command, mode, outcome);
}

[[gnu::noinline]] absl::Status CommandExecutor::AwaitElement(const Command& command,
                                                             Outcome& outcome) {
  const auto attempt = [this](const Command& each) { return Execute(each); };
  const auto await = [&](const WaitStep& step) { return turns_->Await(command, step); };
  return TakeOutcome(WaitLoop::Run(command, clock_, attempt, await), outcome);
}

absl::StatusOr<Outcome> CommandExecutor::Execute(const Command& command) {
  Outcome outcome;
  return OrStatus(Execute(command, outcome), outcome);
}

absl::StatusOr<Receipt> CommandExecutor::AwaitAck(Written& written) {
  PendingAck& ack = written.ack;
  if (ack.reached()) return AnswerOf(ack);
  absl::StatusOr<Receipt> receipt = BlockFor(ack, written.deadline.at());
  if (HasMissedQuorum(ack.to_group, receipt.status())) staleness_.OnMissedQuorum();
  return receipt;
}

absl::StatusOr<Receipt> CommandExecutor::BlockFor(PendingAck& ack, MonoTime deadline) {
  for (;;) {
    const bool to_disk = ack.to_disk;
    const auto ticket = engine_.sync_waiters().TicketFor(ack.receipt.index);
    const uint64_t seen = replicator_.commit_moved().Seen();
    if (auto answer = Evaluate(ack, writer_.progress())) return *std::move(answer);
    if (ack.to_disk != to_disk) continue;  // The write is synced. Now wait for the group.
    if (admission().closed()) return Cancelled(ack);
    if (to_disk ? !engine_.sync_waiters().Await(ticket, deadline)
                : !replicator_.commit_moved().WaitPast(seen, deadline, ack.receipt.index)) {
      UpdateAck(ack, writer_.progress());
      return TimedOut(ack);
    }
  }
}

AsyncOperation CommandExecutor::Begin(const Command& command, Done<Outcome> done,
                                      AckDelivery delivery) {
  if (internal::HasNotADuration(command)) [[unlikely]]
    return OperationOf(internal::NotADurationError(command));
  InFlightCounter::Token counted = CountIfAwaitsFate(command);
  if (forwarder_->draining()) return OperationOf(ClosingError());
  auto permit = acks_->AcquirePermit(delivery);
  if (!permit.ok()) return OperationOf(permit.status());
  Outcome outcome;
  if (command.kind == Command::Kind::kRead) {
    acks_->AnswerWith(*std::move(permit), std::move(done),
                      OrStatus(Read(command, outcome), outcome), delivery);
    return OperationOf(absl::OkStatus());
  }
  absl::StatusOr<Written> written =
      ApplyInOrder(command, {.on_full = OnFull::kRefuse, .defer_send = true}, outcome);
  if (forwarder_->Takes(written.status(), command.timeout)) {
    auto answer = [acks = acks_, delivery, permit = *std::move(permit),
                   done = std::move(done)](absl::StatusOr<Outcome> forwarded) mutable {
      acks->AnswerWith(std::move(permit), std::move(done), std::move(forwarded), delivery);
    };
    // Only a command that holds up no later write waits out the master's back-pressure.
    const OnFull on_full = MayBeOvertaken(command) ? OnFull::kWait : OnFull::kRefuse;
    return OperationOf(forwarder_, forwarder_->Begin(command, on_full, std::move(answer)));
  }
  if (!written.ok()) {
    acks_->AnswerWith(*std::move(permit), std::move(done), written.status(), delivery);
    return OperationOf(absl::OkStatus());
  }
  if (written->ack.reached()) {
    acks_->AnswerWith(*std::move(permit), std::move(done),
                      OrStatus(Conclude(command, AnswerOf(written->ack), outcome), outcome),
                      delivery);
    return OperationOf(acks_, 0);
  }
  if (written->awaits_fate) {
    assert(delivery == AckDelivery::kPosted);
    AnswerAtFate(*std::move(permit), std::move(counted), command, *written, std::move(outcome),
                 std::move(done));
    return OperationOf(absl::OkStatus());
  }
  auto answer = [done = std::move(done), command,
                 outcome = std::move(outcome)](absl::StatusOr<Receipt> receipt) mutable {
    if (done) done(OrStatus(Conclude(command, receipt, outcome), outcome));
  };
  return AnswerAtAck(*std::move(permit), *written, std::move(answer), delivery);
}

AsyncOperation CommandExecutor::AnswerAtAck(AckWaiter::Permit permit, const Written& written,
                                            Done<Receipt> done, AckDelivery delivery) {
  if (!written.ack.reached()) acks_->OncePerBatch([this] { port_.Flush(); });
  return OperationOf(acks_, acks_->Await(std::move(permit), written.ack, written.deadline.at(),
                                         std::move(done), delivery));
}

void CommandExecutor::AnswerAtFate(AckWaiter::Permit permit, InFlightCounter::Token counted,
                                   const Command& pop, const Written& written, Outcome outcome,
                                   Done<Outcome> done) {
  auto answer = [this, command = CopyCommand(pop), outcome = std::move(outcome),
                 done = std::move(done),
                 counted = std::move(counted)](const absl::StatusOr<Receipt>& receipt) mutable {
    // The operation was admitted before, so its second permit is exempt from the limit.
    auto again = absl::IsDeadlineExceeded(receipt.status())
                     ? acks_->AcquirePermit(AckDelivery::kInline)
                     : absl::CancelledError();
    if (again.ok()) {
      forwarder_->BeginAwaitingFate(*command, outcome, receipt.status(),
                                    acks_->Answering(*std::move(again), std::move(done)));
    } else if (done) {
      done(OrStatus(Conclude(*command, receipt, outcome), outcome));
    }
  };
  // The operation is dropped, because Cancel() must not end the wait.
  AnswerAtAck(std::move(permit), written, std::move(answer)).status().IgnoreError();
}

void CommandExecutor::Send(const Command& command, Forwarder::Done done) {
  // Try to apply the command on this node first, unless it is a touch. A touch only reports reads
  // to the master, so it is always forwarded, even if forward_writes is off.
  if (command.kind != Command::Kind::kTouch) {
    Outcome outcome;
    const absl::StatusOr<Written> written =
        writer_.Apply(command, {.on_full = OnFull::kRefuse}, outcome);
    if (written.ok()) return done(std::move(outcome));
    if (!forwarder_->Takes(written.status(), command.timeout)) return done(written.status());
  }
  forwarder_->Begin(command, OnFull::kRefuse, std::move(done));
}

void CommandExecutor::SetBounds(const WriteBounds& bounds) {
  writer_.admission().SetBounds(bounds);
  replicator_.commit_moved().Notify();
}

void CommandExecutor::OnCommitMoved() {
  acks_->Moved();
  server_.Moved();
}

void CommandExecutor::Drain(MonoTime deadline) {
  forwarder_->Drain(deadline);
  pops_.AwaitNone(deadline);
  forwarder_->Drain(deadline);  // A pop whose master was replaced has moved there meanwhile.
}

void CommandExecutor::Close() {
  writer_.admission().Close();
  engine_.EndWrites();  // Wakes the threads that wait for the disk.
  replicator_.commit_moved().Notify();
  forwarder_->Stop();
  turns_->Stop();
}

}  // namespace vigil
