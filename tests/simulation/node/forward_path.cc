#include "tests/simulation/node/forward_path.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "vigil/internal/forward/answer_coding.h"
#include "vigil/internal/write/log_position.h"

namespace vigil::simulation {

absl::StatusOr<internal::Outcome> Concluded(const Command& command,
                                            const absl::StatusOr<Receipt>& receipt,
                                            internal::Outcome outcome) {
  if (absl::Status s = Conclude(command, receipt, outcome); !s.ok()) return s;
  return outcome;
}

absl::StatusOr<internal::Outcome> ForwardedOutcome(const Command& command,
                                                   const absl::StatusOr<ForwardReply>& reply) {
  if (!reply.ok()) return reply.status();
  absl::StatusOr<Receipt> receipt = reply->receipt;
  if (!reply->status.ok()) receipt = reply->status;
  internal::Outcome outcome;
  outcome.tuple.assign(reply->outcome);
  outcome.popped = reply->popped;
  outcome.unseen = reply->unseen;
  return Concluded(command, receipt, std::move(outcome));
}

// Few slots: each is soon used again, while copies of its last write may still be under way. Pops
// hold theirs for long. A short catch_up_max makes locks and jobs wait for this node in several steps.
ForwardPath::ForwardPath(const Surroundings& surroundings)
    : with_(surroundings),
      session_{with_.world.random.Next(), with_.world.random.Next()},
      core_({.slots = with_.world.profile.collections ? 8u : 2u,
             .catch_up_max = absl::Milliseconds(with_.world.profile.collections ? 50 : 1000)},
            with_.world.random.Next()) {
  with_.member.on_attachment = [this](const std::string& bytes) {
    Step([this, answer = DecodeAttachment(session_, bytes).value()](MonoTime now) {
      core_.OnAnswer(answer, now);
    });
  };
}

// As RouteTo in vigil/internal/node/node_parts.cc.
std::optional<ForwardRoute> ForwardPath::Route() const {
  const replication::ReplicationCore& core = with_.member.core();
  if (core.is_master() && !core.is_settled_master()) return std::nullopt;
  const std::string& address =
      core.is_master() ? core.options().address : core.replica().master().master_address;
  if (address.empty()) return std::nullopt;
  return ForwardRoute{.epoch = with_.member.view().epoch, .address = address};
}

void ForwardPath::OnRoleChanged() {
  Step([this, route = Route()](MonoTime now) { core_.OnRoute(route, now); });
}

void ForwardPath::Step(std::function<void(MonoTime now)> change) {
  with_.host.Post({}, [this, change = std::move(change)] {
    change(with_.clock.Mono());
    CarryOut();
  });
}

std::optional<uint64_t> ForwardPath::GateFor(uint64_t thread, const Writer& writer) const {
  const std::optional<WriteId> predecessor = core_.PredecessorFor(thread);
  return predecessor ? GateAfter(writer, session_, *predecessor) : 0;
}

void ForwardPath::Write(const Command& command, Done done, const WriteOrder& order) {
  const MonoTime now = with_.clock.Mono();
  const auto number = core_.Begin(now + command.timeout, /*wait_if_full=*/true, BytesOf(command),
                                  now, WriteTraits::Of(command), order);
  if (!number.ok()) return done(number.status());
  pending_[*number] = {CopyCommand(command), std::move(done)};
  CarryOut();
}

void ForwardPath::AwaitFate(const Command& pop, const Outcome& popped, const absl::Status& missed,
                            Done done) {
  Step([this, command = CopyCommand(pop), popped, missed, done = std::move(done)](MonoTime now) {
    pending_[core_.BeginAwaitingFate(popped, missed, now)] = {command, done};
  });
}

void ForwardPath::CarryOut() {
  core_.Flush(with_.clock.Mono());
  for (ForwardCore::Action& action : core_.TakeActions())
    std::visit([this](auto& each) { Execute(each); }, action);
  PlanWake();
}

void ForwardPath::PlanWake() {
  const uint64_t wake = ++wakes_;
  const MonoTime next = core_.next_time();
  if (next == MonoTime::InfiniteFuture()) return;
  const absl::Duration delay =
      std::max(absl::Microseconds(1), with_.clock.When(next) - with_.world.scheduler.now());
  with_.host.Post(delay, [this, wake] {
    if (wake != wakes_) return;
    core_.OnTime(with_.clock.Mono());
    CarryOut();
  });
}

void ForwardPath::Execute(ForwardCore::Send& send) {
  ForwardBatch batch{.number = send.batch,
                     .replica = with_.member.view().nonce,
                     .completes_quorum = with_.member.followed().completes_quorum,
                     .repeat = send.repeat};
  for (const ForwardCore::Copy& copy : send.copies) {
    Pending& pending = pending_.at(copy.write);
    pending.epoch = send.route.epoch;
    batch.requests.push_back(copy.Request(session_, send.route, pending.command));
  }
  if (!send.repeat && core_.batches_in_flight() > 1) ++with_.world.pipelined_batches;
  const auto answered = [this, number = send.batch](absl::StatusOr<ForwardAnswer> answer) {
    Step([this, number, answer = std::move(answer)](MonoTime now) {
      if (answer.ok()) {
        core_.OnAnswer(*answer, now);
      } else {
        core_.OnBroken(number, answer.status(), now);
      }
    });
  };
  with_.calls.Call(with_.host.machine(), with_.machine_at(send.route.address), batch,
                   with_.host.Guarded<absl::StatusOr<ForwardAnswer>>(answered));
}

void ForwardPath::Execute(ForwardCore::AwaitCommit& wait) {
  const auto then = [this, call = wait.call](bool committed) {
    Step([this, call, committed](MonoTime now) { core_.OnCommitted(call, committed, now); });
  };
  if (with_.member.followed().HasCommitted(wait.epoch, wait.index)) return then(true);
  with_.member.AskCommit(wait.epoch, wait.index, wait.deadline,
                         [then](const replication::ReadAnswer& answer) {
                           then(answer.outcome == replication::ReadOutcome::kConfirmed);
                         });
}

void ForwardPath::Execute(ForwardCore::CatchUp& wait) {
  const auto then = [this, wait](bool has_it) {
    if (wait.is_recent && has_it && IsQuorum(wait.receipt.reached))
      with_.member.NoteConfirmed(wait.first_sent);
    Step([this, write = wait.write, has_it](MonoTime) { core_.OnCaughtUp(write, has_it); });
  };
  const Position record = ToPosition(wait.receipt);
  if (record.index == 0 || with_.member.followed().Has(record)) return then(true);
  // As ForwarderOptions::catches_up_unconfirmed in a CacheNode.
  if (with_.world.profile.script == Script::kCacheNodes &&
      with_.member.confirmed_at() == MonoTime{})
    return then(false);
  with_.member.AskRecord(record, wait.deadline, [then](const replication::ReadAnswer& answer) {
    then(answer.outcome == replication::ReadOutcome::kConfirmed);
  });
}

// A write that has returned OK must be in this node's data. A failover may take a weaker write back
// at any moment, so only quorum writes are checked.
void ForwardPath::CheckOwnWrite(const Command& command, const ForwardReply& reply) {
  const Position record = ToPosition(reply.receipt);
  if (MayGoUnseen(command) || reply.popped || !IsQuorum(reply.receipt.reached) ||
      with_.world.checks.HasExcusedAny() || with_.member.branch().Holds(record))
    return;
  with_.world.checks.Fail(
      absl::StrCat("read: ", with_.host.name(), " lacks its own write at ", ToString(record)));
}

void ForwardPath::Execute(ForwardCore::Finish& finish) {
  const Pending pending = std::move(pending_.extract(finish.write).mapped());
  // The master has left the wait for the quorum to this node.
  if (finish.result.ok() && finish.result->record != 0 && IsQuorum(finish.result->receipt.reached))
    with_.world.checks.OnToldAsCommitted({pending.epoch, finish.result->record}, pending.epoch);
  if (finish.result.ok()) CheckOwnWrite(*pending.command, *finish.result);
  if (HasMissedQuorum(pending.command->ack, finish.result.status())) on_missed_quorum();
  pending.done(std::move(finish.result));
}

}  // namespace vigil::simulation
