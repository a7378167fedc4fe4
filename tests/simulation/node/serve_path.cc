#include "tests/simulation/node/serve_path.h"

#include <optional>
#include <string>
#include <utility>

namespace vigil::simulation {
namespace {

// The process dies after one in so many writes, while the answer leaves.
constexpr uint64_t kCrash = 30;

}  // namespace

void ServePath::Serve(const ForwardRequest& request, Answer answer) {
  with_.host.Post(
      absl::Microseconds(20),
      [this, request, answer = std::move(answer)] { Apply(request, answer); });
}

void ServePath::Apply(const ForwardRequest& request, const Answer& answer) {
  ForwardedAttempt attempt;
  const std::optional<Written> written = attempt.Apply(
      request, with_.writes.writer(), with_.clock.Wall(), [] { return true; });
  if (!written) return answer(attempt.reply);
  if (written->outcome.first.applied) OnApplied(*request.command, *written);
  with_.writes.Await(
      *written, [this, attempt, request,
                 answer](const absl::StatusOr<Receipt>& receipt) mutable {
        const Ack ack = request.command->ack;
        if (receipt.ok() && IsQuorum(ack)) {
          with_.world.checks.OnToldAsCommitted(
              with_.member.branch().history.PositionAt(receipt->index),
              request.epoch, ack == Ack::kQuorumDurable);
        }
        attempt.Complete(receipt);
        answer(std::move(attempt.reply));
      });
}

void ServePath::OnApplied(const Command& command, const Written& written) {
  Operation op{.kind = Operation::Kind::kAppend,
               .machine = with_.host.machine(),
               .key = std::string(command.operation.key),
               .value = std::string(command.operation.value),
               .ack = command.ack};
  op.at = {written.ack.epoch, written.ack.receipt.index};
  op.size = written.outcome.first.size;
  with_.world.checks.OnServed(std::move(op), with_.member.branch());
  if (with_.world.profile.crash_one_in > 0 && with_.world.Bad(kCrash)) {
    with_.host.Post(with_.world.random.Between({}, absl::Milliseconds(5)),
                    [this] { with_.host.Crash("before_answer"); });
  }
}

}  // namespace vigil::simulation
