#include "tests/simulation/world/collection_clients.h"

#include <utility>

#include "vigil/internal/forward/write_session.h"
#include "vigil/internal/hooks.h"
#include "vigil/node.h"

namespace vigil::simulation {
namespace {

template <typename... Arguments>
engine::MadeCall CallOnJobs(std::string_view rule, const Arguments&... arguments) {
  engine::MadeCall call{.database = DeliveredJobs::kQueue.database,
                        .key = std::string(DeliveredJobs::kQueue.name)};
  engine::TupleWriter(call.value).Add(rule, /*other keys=*/false, arguments...);
  return call;
}

constexpr auto kIgnoreAnswer = [](const auto&) {};

}  // namespace

void CollectionClients::Start() {
  maker_.FavourAType();
  Next();
}

void CollectionClients::Next() {
  world_.scheduler.After(world_.random.Between({}, absl::Milliseconds(30)), [this] {
    if (world_.calm) return;
    for (const auto& each : processes_) {
      if (each->alive() && each->waits().LostAWakeUp())
        world_.checks.Fail("jobs: on " + each->name() + " a consumer waits on a filled list");
    }
    Process& process = *processes_[world_.random.Uniform(processes_.size())];
    if (process.alive() && !process.paused()) Act(process);
    Next();
  });
}

void CollectionClients::Act(Process& process) {
  const uint64_t kind = world_.random.Uniform(100);
  if (kind < 10) return Produce(process);
  if (kind < 14) return Book(process);
  if (kind < 30) return Consume(process, WaitLoop(process.clock().Mono(), absl::Seconds(1)));
  const engine::MadeCall call = maker_.Next(process.clock().Wall());
  if (kind > 30 && !call.rule().empty()) return Execute(process, Numbered(call), kIgnoreAnswer);
  // These have no room for a number, so they are not forwarded.
  const auto command =
      kind > 30 ? CommandOf(call)
                : CopyCommand(internal::FlushRequest(
                                  false, {.ack = Ack::kMemory, .database = call.database})
                                  .command());
  for (const auto& each : processes_) {
    if (each->alive() && !each->paused())
      ExecuteHere(*each, *command, std::to_string(++numbers_), kIgnoreAnswer);
  }
}

void CollectionClients::Produce(Process& process) {
  engine::MadeCall push = CallOnJobs("list.push", /*back=*/true, /*only if it exists=*/false);
  engine::TupleWriter jobs(push.value);
  for (uint64_t n = 1 + world_.random.Uniform(2); n > 0; --n) {
    // Of any other write, a master would not remember so large an outcome.
    const size_t padding = world_.random.Uniform(6) == 0 ? kOutcomeBytesMax : 8;
    jobs.Item(std::to_string(++numbers_) + std::string(padding, '.'));
  }
  Execute(process, push, kIgnoreAnswer);
}

void CollectionClients::Consume(Process& process, const WaitLoop& loop) {
  const engine::MadeCall pop = Numbered(CallOnJobs("list.pop", /*back=*/false, /*count=*/1));
  Execute(process, pop, [this, &process, loop, pop](const Answer& answer) {
    if (!process.alive()) return;
    const std::string popped = answer.ok() ? std::string(answer->tuple.view())
                                           : UnconfirmedResultOf(answer.status()).value_or("");
    engine::TupleReader jobs(popped);
    const DeliveredJobs::Answer got = {std::string(jobs.More() ? jobs.String() : ""),
                                       answer.ok() ? answer->receipt : Receipt{}};
    world_.checks.jobs.OnAnswered(NameOf(engine::RequestOf(pop.mutation()).command()), got);
    if (const auto step = loop.After(answer, process.clock().Mono()))
      process.waits().Await(pop, *step, [this, &process, loop] { Consume(process, loop); });
  });
}

void CollectionClients::Book(Process& process) {
  const auto [jobs, database] = DeliveredJobs::kQueue;
  const std::string booking = "booking " + std::to_string(++numbers_);
  const WriteOptions options = AnyOptions();
  internal::Request call = internal::CallRequest(
      kBookProcedure, {{jobs, {database}}, {DeliveredJobs::kBooking, {database}}}, booking,
      {.ack = options.ack, .timeout = options.timeout});
  Execute(process, call.command(), booking, [this, &process, booking](const Answer& answer) {
    if (!process.alive()) return;
    DeliveredJobs::Answer got{UnconfirmedResultOf(answer.status()).value_or("")};
    if (answer.ok()) got = {answer->As<CallResult>().value, answer->receipt};
    world_.checks.jobs.OnAnswered(booking, got);
  });
}

engine::MadeCall CollectionClients::Numbered(engine::MadeCall call) {
  engine::TupleWriter(call.value).Add(++numbers_);
  return call;
}

// The short time-outs let pops miss their Ack.
WriteOptions CollectionClients::AnyOptions() {
  constexpr Ack kAcks[] = {Ack::kMemory, Ack::kQuorum, internal::kOfferedAck};
  return {.ack = kAcks[world_.random.Uniform(std::size(kAcks))],
          .timeout = world_.random.Between(absl::Milliseconds(20), absl::Seconds(1))};
}

std::shared_ptr<const Command> CollectionClients::CommandOf(const engine::MadeCall& call) {
  const WriteOptions options = AnyOptions();
  internal::Request request = engine::RequestOf(call.mutation());
  Command command = request.command();
  command.ack = options.ack;
  command.timeout = options.timeout.value();
  return CopyCommand(command);
}

void CollectionClients::Execute(Process& process, const Command& command, const std::string& name,
                                const Done& then) {
  // The checks know that a pop with a quorum's receipt is never undone. A default pop must have one.
  const bool needs_quorum = AwaitsFate(command) && IsQuorum(world_.profile.promised_default());
  const Done done = [this, needs_quorum, then](const Answer& answer) {
    if (needs_quorum && answer.ok() && !IsQuorum(answer->receipt.reached))
      world_.checks.Fail("jobs: a default pop has returned OK before its fate was known");
    // A pop may give up if its node fails, but not because time has passed.
    if (needs_quorum && absl::IsDeadlineExceeded(answer.status()) &&
        UnconfirmedResultOf(answer.status()))
      world_.checks.Fail("jobs: a default pop has given up: " + answer.status().ToString());
    then(answer);
  };
  if (ExecuteHere(process, command, name, done)) return;
  process.forwards().Write(command, [this, name, done, command](const auto& reply) {
    if (absl::IsDataLoss(reply.status())) world_.checks.Fail("2: " + reply.status().ToString());
    if (absl::IsDeadlineExceeded(reply.status())) world_.checks.jobs.OnUnanswered(name);
    done(ForwardedOutcome(command, reply));
  });
}

bool CollectionClients::ExecuteHere(Process& process, const Command& command,
                                    const std::string& name, const Done& done) {
  Outcome outcome;
  const absl::StatusOr<Written> written = process.writes().writer().Apply(command, {}, outcome);
  if (absl::IsFailedPrecondition(written.status())) return false;
  if (!written.ok()) {
    done(written.status());
    return true;
  }
  const Position at{written->ack.epoch, written->ack.receipt.index};
  const bool applied = written->ack.applied && command.kind != Command::Kind::kWait;
  if (applied) {
    world_.checks.OnServed({.kind = Operation::Kind::kCollection,
                            .machine = process.machine(),
                            .value = name,
                            .at = at},
                           process.member().branch());
  }
  process.writes().Await(
      *written, [this, &process, at, applied, done, outcome, command = CopyCommand(command),
                 awaits_fate = written->awaits_fate](const absl::StatusOr<Receipt>& receipt) {
        // As CommandExecutor::AnswerAtFate.
        if (awaits_fate && absl::IsDeadlineExceeded(receipt.status())) {
          ++world_.faults["pop_asks_next_master"];
          return process.forwards().AwaitFate(
              *command, outcome, receipt.status(),
              [done, command](const auto& reply) { done(ForwardedOutcome(*command, reply)); });
        }
        if (applied && receipt.ok() && IsQuorum(receipt->reached))
          world_.checks.OnToldAsCommitted(at, at.epoch);
        done(Concluded(*command, receipt, outcome));
      });
  return true;
}

}  // namespace vigil::simulation
