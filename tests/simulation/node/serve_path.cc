#include "tests/simulation/node/serve_path.h"

#include <utility>

namespace vigil::simulation {
namespace {

// The process dies after one in so many writes, while the answer leaves.
constexpr uint64_t kCrash = 30;

}  // namespace

void ServePath::Serve(const ForwardRequest& request, Answer answer) {
  const auto copy =
      std::make_shared<Copy>(Copy{request, std::move(answer), {}});
  with_.host.Post(absl::Microseconds(20), [this, copy] { Do(copy); });
}

void ServePath::Do(const Shared& copy) {
  const ForwardRequest& request = copy->request;
  ForwardedAttempt& served = copy->served;
  const uint64_t gate = with_.engine.gate();
  const Epoch epoch = with_.member.commit_point().epoch;
  if (!epoch || epoch != request.epoch) return copy->answer(served.reply);
  engine::DedupEntry note = served.NoteOf(request, gate, with_.clock.Wall());
  const absl::Status applied = Apply(copy, note);
  if (applied.ok()) {
    if (with_.world.profile.crash_one_in > 0 && with_.world.Bad(kCrash)) {
      with_.host.Post(with_.world.random.Between({}, absl::Milliseconds(5)),
                      [this] { with_.host.Crash("before_answer"); });
    }
    return;
  }
  const uint64_t decided =
      served.Evaluate(request.sequence, applied, note.index);
  if (decided != 0) {
    const absl::Status waits = with_.writes.Rejoin(
        decided, request.command->ack, request.time_left,
        [this, copy](const auto& receipt) { Complete(*copy, receipt); });
    if (waits.ok()) return;
    served.Refuse(waits);
  }
  copy->answer(served.reply);
}

absl::Status ServePath::Apply(const Shared& copy, engine::DedupEntry& note) {
  const Command& command = *copy->request.command;
  const Command::Operation& append = command.operations[0];
  const engine::Mutation mutation{.kind = engine::Mutation::Kind::kAppend,
                                  .key = append.key,
                                  .value = append.value};
  return with_.writes
      .Write(
          {&mutation, 1}, command.ack, copy->request.time_left,
          [&](const WritePath::Applied& applied) {
            Operation op{.kind = Operation::Kind::kAppend,
                         .machine = with_.host.machine(),
                         .key = append.key,
                         .value = append.value,
                         .ack = command.ack};
            op.at = {applied.epoch, applied.result.index};
            op.size = applied.result.size;
            with_.world.checks.OnServed(std::move(op), with_.member.branch());
          },
          [this, copy](const auto& receipt) { Complete(*copy, receipt); },
          &note)
      .status();
}

void ServePath::Complete(Copy& copy, const absl::StatusOr<Receipt>& receipt) {
  const Ack ack = copy.request.command->ack;
  if (receipt.ok() && IsQuorum(ack)) {
    with_.world.checks.OnToldAsCommitted(
        with_.member.branch().history.PositionAt(receipt->index),
        copy.request.epoch, ack == Ack::kQuorumDurable);
  }
  copy.served.Complete(receipt);
  copy.answer(std::move(copy.served.reply));
}

}  // namespace vigil::simulation
