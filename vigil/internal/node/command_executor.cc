#include "vigil/internal/node/command_executor.h"

#include <utility>

#include "vigil/internal/node/waiting_call.h"
#include "vigil/internal/write/transaction_impl.h"
#include "vigil/internal/write/turn_waiter.h"

namespace vigil {
namespace {

Forwarder::AwaitRecord AwaitRecordOf(replication::Replicator& replicator) {
  return [&replicator](const Receipt& receipt, bool recent, MonoTime deadline,
                       std::function<void()> then) {
    replicator.AskRecord(
        receipt.epoch, receipt.index, deadline,
        [&replicator, recent, then = std::move(then)](const auto& answer) {
          // Who has written here can read here, even before the disk has it all.
          if (recent && answer.outcome == replication::ReadOutcome::kConfirmed)
            replicator.NoteCaughtUp();
          then();
        });
  };
}

// A procedure, or an attempt of an Update. So it can be sent again after a refusal.
bool MayBeOvertaken(const Command& command) {
  return command.kind == Command::Kind::kCall ||
         (command.kind == Command::Kind::kBatch && command.receipt.index != 0);
}

}  // namespace

CommandExecutor::CommandExecutor(const Ports& ports, const Options& options)
    : engine_(ports.engine),
      replicator_(ports.replicator),
      clock_(ports.clock),
      default_ack_(options.default_ack),
      on_command_(
          [this](const Command& command) { writer_.leases().Revoke(command); }),
      check_data_(ports.check_data),
      port_(engine_, replicator_, ports.not_master),
      writer_(engine_, port_, ports.clock, options.writer),
      forwarder_(std::make_shared<Forwarder>(
          options.forwarder, ports.transport, server_,
          AwaitRecordOf(replicator_), ports.clock)),
      acks_(std::make_shared<AckWaiter>(
          [this] { return writer_.progress(); }, engine_.durable(),
          &ports.callbacks, ports.clock, options.async_operations_max)),
      turns_(std::make_shared<TurnWaiter>(engine_, *acks_, clock_,
                                          options.writer.databases)),
      server_(engine_, replicator_, writer_, ports.clock,
              options.forwarder.core.writes_max) {
  acks_->AlsoRun([turns = turns_] { return turns->Run(); });
}

absl::StatusOr<Outcome> CommandExecutor::Read(const Command& command) {
  if (absl::Status s = check_data_(); !s.ok()) return s;
  absl::StatusOr<Outcome> outcome = writer_.Prepare(command).ReadFrom(engine_);
  if (recent_reads_.open())
    ForEachKey(command,
               [this](const KeyName& key) { recent_reads_.Note(key); });
  // A full sync may have freed the data meanwhile.
  if (absl::Status s = check_data_(); !s.ok()) return s;
  return outcome;
}

absl::StatusOr<Outcome> CommandExecutor::Execute(const Command& command) {
  if (command.lacks(default_ack_))
    return Execute(command.WithAck(default_ack_));
  if (command.wait > absl::ZeroDuration()) {
    return WaitLoop::Run(
        command, clock_,
        [this](const Command& attempt) { return Execute(attempt); },
        [&](const WaitStep& step) { return turns_->Await(command, step); });
  }
  if (command.kind == Command::Kind::kRead) return Read(command);
  absl::StatusOr<Written> written =
      writer_.Apply(command, {.on_full = OnFull::kWait});
  if (!written.ok()) {
    if (forwarder_->Takes(written.status(), command.timeout))
      return forwarder_->Await(command);
    return std::move(written).status();
  }
  return Conclude(command.kind, std::move(written->outcome),
                  AwaitAck(written->ack, written->deadline));
}

absl::StatusOr<Receipt> CommandExecutor::AwaitAck(PendingAck& ack,
                                                  MonoTime deadline) {
  if (ack.reached()) return AnswerOf(ack);
  for (;;) {
    const bool to_disk = ack.to_disk;
    const auto ticket = engine_.sync_waiters().TicketFor(ack.receipt.index);
    const uint64_t seen = replicator_.commit_moved().Seen();
    if (auto answer = Evaluate(ack, writer_.progress()))
      return *std::move(answer);
    if (ack.to_disk != to_disk) continue;  // synced: now wait for the group
    if (admission().closed()) return Cancelled(ack);
    if (to_disk ? !engine_.sync_waiters().Await(ticket, deadline)
                : !replicator_.commit_moved().WaitPast(seen, deadline,
                                                       ack.receipt.index)) {
      UpdateAck(ack, writer_.progress());
      return TimedOut(ack);
    }
  }
}

absl::Status CommandExecutor::AcquirePermit() {
  if (TransactionImpl::RefusesCall()) return TransactionImpl::CalledFromBody();
  return acks_->AcquirePermit();
}

AsyncOperation CommandExecutor::Begin(const Command& command,
                                      Async::Done<Outcome> done,
                                      AckDelivery delivery) {
  if (command.lacks(default_ack_))
    return Begin(command.WithAck(default_ack_), std::move(done), delivery);
  if (command.wait > absl::ZeroDuration()) {
    const auto call =
        std::make_shared<WaitingCall>(*this, clock_, command, std::move(done));
    if (absl::Status s = call->Attempt(); !s.ok()) return AsyncOperation(s);
    return {call, 0};
  }
  if (forwarder_->draining()) {
    return AsyncOperation(absl::CancelledError(
        "the node is being destroyed; nothing was applied"));
  }
  if (absl::Status permit = AcquirePermit(); !permit.ok())
    return AsyncOperation(std::move(permit));
  if (command.kind == Command::Kind::kRead) {
    acks_->AnswerWith(std::move(done), Read(command));
    return AsyncOperation(absl::OkStatus());
  }
  absl::StatusOr<Written> written =
      writer_.Apply(command, {.on_full = OnFull::kRefuse, .defer_send = true});
  if (forwarder_->Takes(written.status(), command.timeout)) {
    auto answer = [acks = acks_, done = std::move(done)](
                      absl::StatusOr<Outcome> outcome) mutable {
      acks->AnswerWith(std::move(done), std::move(outcome));
    };
    const OnFull on_full =
        MayBeOvertaken(command) ? OnFull::kWait : OnFull::kRefuse;
    return {forwarder_, forwarder_->Begin(command, on_full, std::move(answer))};
  }
  if (!written.ok()) {
    acks_->AnswerWith(std::move(done), written.status());
    return AsyncOperation(absl::OkStatus());
  }
  auto answer = [done = std::move(done), kind = command.kind,
                 outcome = std::move(written->outcome)](
                    absl::StatusOr<Receipt> receipt) mutable {
    if (done) done(Conclude(kind, std::move(outcome), receipt));
  };
  return AnswerAtAck(*written, std::move(answer), delivery);
}

AsyncOperation CommandExecutor::AnswerAtAck(const Written& written,
                                            Async::Done<Receipt> done,
                                            AckDelivery delivery) {
  if (written.ack.to_group == Ack::kQuorum)
    acks_->OncePerGroup([this] { port_.AskQuorum(); });
  return {acks_, acks_->Await(written.ack, written.deadline, std::move(done),
                              delivery)};
}

void CommandExecutor::Send(const Command& command, Forwarder::Done done) {
  // A touch is no write, so it does not depend on forward_writes.
  if (command.kind != Command::Kind::kTouch) {
    absl::StatusOr<Written> written =
        writer_.Apply(command, {.on_full = OnFull::kRefuse});
    if (written.ok()) return done(std::move(written->outcome));
    if (!forwarder_->Takes(written.status(), command.timeout))
      return done(written.status());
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

void CommandExecutor::Close() {
  writer_.admission().Close();
  engine_.EndWrites();  // wakes the threads that wait for the disk
  replicator_.commit_moved().Notify();
  forwarder_->Stop();
  turns_->Stop();
}

}  // namespace vigil
