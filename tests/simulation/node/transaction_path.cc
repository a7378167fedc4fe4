#include "tests/simulation/node/transaction_path.h"

#include <utility>

#include "engine/transaction/transaction.h"
#include "vigil/internal/write/log_position.h"
#include "vigil/internal/write/transaction_impl.h"

namespace vigil::simulation {

TransactionPath::Run TransactionPath::RunBody(Call& call, engine::TransactionScope::Mode mode,
                                              MonoTime deadline, uint64_t gate) {
  Run run;
  bool given_up = false;  // by the body alone
  const auto body = [&](engine::Transaction* transaction) {
    TransactionImpl handle(*transaction);
    call.OnRunBegins();
    run.result_status = call.Body(handle);
    given_up = !run.result_status.ok() && transaction->status().ok();
    if (mode == engine::TransactionScope::Mode::kPropose) {
      run.commands = transaction->EncodeProposal();
      run.now = handle.now();
    }
    return run.result_status;
  };
  run.index =
      with_.engine.Transact({.keys = call.keys, .mode = mode, .gate = gate}, body, deadline);
  if (given_up) run.index = 0;
  return run;
}

void TransactionPath::Update(const std::shared_ptr<Call>& call) {
  Run run;
  absl::StatusOr<Written> written =
      with_.writes.writer().Apply({.ack = with_.writes.writer().admission().Settle(call->ack),
                                   .timeout = call->deadline - with_.clock.Mono()},
                                  {}, [&](const Admitted& admitted) {
                                    run = RunBody(*call, engine::TransactionScope::Mode::kWrite,
                                                  admitted.deadline.at(), admitted.gate);
                                    return run.index;
                                  });
  if (absl::IsFailedPrecondition(written.status())) return Propose(call, Freshness::Local());
  if (!written.ok()) return call->OnDone(written.status());
  PendingAck& ack = written->ack;
  if (!run.result_status.ok()) ack.result_status = run.result_status;
  if (ack.applied) call->OnApplied({ack.epoch, ack.receipt.index});
  with_.writes.Await(*written,
                     [call](const absl::StatusOr<Receipt>& receipt) { call->OnDone(receipt); });
}

void TransactionPath::Propose(const std::shared_ptr<Call>& call, const Freshness& freshness) {
  const auto run = std::make_shared<Run>();
  with_.reads.Read(
      freshness, call->deadline,
      [this, call, run] {
        *run = RunBody(*call, engine::TransactionScope::Mode::kPropose, call->deadline);
      },
      [this, call, run](const absl::StatusOr<Position>& read_at) {
        if (!read_at.ok() || with_.clock.Mono() >= call->deadline)
          return call->OnDone(absl::UnavailableError("nothing was applied"));
        if (!run->index.ok()) return call->OnDone(run->index.status());
        Commit(call,
               Proposal{.commands = run->commands,
                        .now = run->now,
                        .point = ReadPoint(ToLogPosition(*read_at)),
                        .result_status = run->result_status,
                        .ack = call->ack},
               *read_at);
      });
}

absl::StatusOr<admin::DryRunReply> TransactionPath::Step(const admin::DryRunRequest& request,
                                                         Position& read_at) {
  suspended_.Expire(with_.clock.Mono());
  // Every second machine has room only for the largest transaction, so that the others back off.
  const size_t bytes_max = with_.host.machine() % 2 == 0 ? SIZE_MAX : 0;
  absl::StatusOr<admin::DryRunReply> reply;
  with_.reads.Read(  // A local read answers at once.
      Freshness::Local(), with_.clock.Mono(),
      [&] {
        reply = admin::DryRun(request, with_.engine, with_.writes.port(), suspended_, bytes_max);
      },
      [&](const absl::StatusOr<Position>& at) {
        if (!at.ok()) reply = at.status();
        if (reply.ok()) reply->point = ReadPoint(ToLogPosition(read_at = *at));
      });
  return reply;
}

void TransactionPath::Commit(const std::shared_ptr<Call>& call, absl::StatusOr<Proposal> proposal,
                             const Position& read_at) {
  internal::Request batch =
      call->loop.BatchOf(proposal, call->deadline - with_.clock.Mono()).value();
  call->OnProposed(read_at);
  with_.forwards.Write(batch.command(), [this, call, result_status = proposal->result_status](
                                            const absl::StatusOr<ForwardReply>& reply) {
    if (absl::IsAborted(reply.status())) {
      const absl::Duration left = call->deadline - with_.clock.Mono();
      if (const auto late = call->loop.After({}, reply.status(), left)) return call->OnDone(*late);
      return with_.host.Post(call->loop.Pause(with_.world.random.Next()), [this, call] {
        Propose(call, Freshness::MaxStaleness(absl::ZeroDuration()));
      });
    }
    if (!reply.ok()) return call->OnDone(reply.status());
    // What has popped is handed over with a missed Ack, too.
    if (!reply->status.ok()) return call->OnDone(reply->status);
    if (!result_status.ok()) return call->OnDone(result_status);
    call->OnDone(reply->receipt);
  });
}

}  // namespace vigil::simulation
