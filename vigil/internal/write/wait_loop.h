// WaitLoop: runs a command that has a `wait`, such as a blocking pop, by repeating the non-blocking
// form of the command.
//
//   Outcome of an attempt  Next step
//   a result or an error   Return the result or the error.
//   nothing to return yet  Wait for the command's turn (TurnWaiter), and then try again. If the
//                          time is up first, return an empty result.
//   no master              Pause, and then try again.
//
// The wait can expire or be cancelled only between attempts, so that no popped element is lost.
//
// Pure.
#ifndef VIGIL_INTERNAL_WRITE_WAIT_LOOP_H_
#define VIGIL_INTERNAL_WRITE_WAIT_LOOP_H_

#include <algorithm>
#include <optional>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "vigil/internal/write/command.h"

namespace vigil {

struct WaitStep {
  MonoTime since;  // The time at which the call began. It decides the call's place in a wait queue.
  MonoTime until;
  bool is_pause = false;

  CallStep For(SharedCommand command) const {
    return {is_pause ? CallStep::kPause : CallStep::kAwait, std::move(command), until, since};
  }
};

inline absl::Status WaitCancelled() {
  return absl::CancelledError("the wait was cancelled; nothing was applied");
}

class WaitLoop {
 public:
  WaitLoop(MonoTime now, absl::Duration wait) : since_(now), until_(now + wait) {}

  static Command AttemptOf(Command command) {
    command.wait = absl::ZeroDuration();
    return command;
  }

  // Returns how to wait before the next attempt, or nullopt if `outcome` is the final result.
  std::optional<WaitStep> After(const absl::StatusOr<Outcome>& outcome, MonoTime now) const {
    if (now >= until_) return std::nullopt;
    if (outcome.ok() && outcome->tuple.empty()) return WaitStep{since_, until_};
    if (!absl::IsUnavailable(outcome.status())) return std::nullopt;
    return WaitStep{since_, std::min(until_, now + kPause), true};
  }

  // Runs the whole loop for a blocking caller. `await` returns true if another attempt should
  // follow.
  static absl::StatusOr<Outcome> Run(
      const Command& command, const Clock& clock,
      absl::FunctionRef<absl::StatusOr<Outcome>(const Command&)> attempt,
      absl::FunctionRef<absl::StatusOr<bool>(const WaitStep&)> await) {
    for (const WaitLoop loop(clock.Mono(), command.wait);;) {
      absl::StatusOr<Outcome> outcome = attempt(AttemptOf(command));
      const std::optional<WaitStep> step = loop.After(outcome, clock.Mono());
      if (!step) return outcome;
      const absl::StatusOr<bool> again = await(*step);
      if (!again.ok()) return again.status();
      if (!*again) return outcome;
    }
  }

 private:
  // The pause between attempts while there is no master. It is short compared with a failover.
  static constexpr absl::Duration kPause = absl::Milliseconds(100);

  MonoTime since_;
  MonoTime until_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_WAIT_LOOP_H_
