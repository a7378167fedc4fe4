// WaitingCall: the WaitLoop of an asynchronous call. Each attempt, and each step between
// two, is an asynchronous operation with a permit. So the loop runs on the callback thread,
// and has ended before the node does.
//
// Thread-safety: Cancel() from any thread. Lifetime: its present operation owns it.
#ifndef VIGIL_INTERNAL_NODE_WAITING_CALL_H_
#define VIGIL_INTERNAL_NODE_WAITING_CALL_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "vigil/internal/node/command_executor.h"
#include "vigil/internal/tasks/cancellable.h"
#include "vigil/internal/write/turn_waiter.h"
#include "vigil/internal/write/wait_loop.h"

namespace vigil {

class WaitingCall final : public Cancellable,
                          public std::enable_shared_from_this<WaitingCall> {
 public:
  WaitingCall(CommandExecutor& commands, const Clock& clock,
              const Command& command, Async::Done<Outcome> done)
      : commands_(commands),
        turns_(commands.turns()),
        clock_(clock),
        attempt_(CopyCommand(WaitLoop::AttemptOf(command))),
        loop_(clock.Mono(), command.wait),
        done_(std::move(done)) {}

  // Returns whether it was accepted.
  absl::Status Attempt() {
    return commands_
        .Begin(*attempt_,
               std::bind_front(&WaitingCall::OnAttempt, shared_from_this()))
        .status();
  }
  void Cancel(uint64_t) override {
    cancelled_ = true;
    turns_->Cancel(step_);
  }

 private:
  void OnAttempt(absl::StatusOr<Outcome> outcome) {
    const std::optional<WaitStep> step = loop_.After(outcome, clock_.Mono());
    if (!step) return Finish(std::move(outcome));
    if (absl::Status s = commands_.AcquirePermit(); !s.ok()) return Finish(s);
    last_ = std::move(outcome);
    step_ = turns_->Begin(
        *attempt_, *step, [self = shared_from_this()](auto again) {
          self->commands_.acks()->AnswerWith(
              Async::Done<bool>(std::bind_front(&WaitingCall::OnStep, self)),
              again);
        });
    if (cancelled_) turns_->Cancel(step_);
  }
  void OnStep(const absl::StatusOr<bool>& again) {
    if (cancelled_) return Finish(TurnWaiter::Cancelled());
    if (!again.ok()) return Finish(again.status());
    if (!*again) return Finish(std::move(last_));
    if (absl::Status s = Attempt(); !s.ok()) Finish(s);
  }
  // What `done_` holds is destroyed here, too, and not on another thread.
  void Finish(absl::StatusOr<Outcome> outcome) {
    if (done_) std::exchange(done_, nullptr)(std::move(outcome));
  }

  CommandExecutor& commands_;
  const std::shared_ptr<TurnWaiter> turns_;
  const Clock& clock_;
  const std::shared_ptr<const Command> attempt_;
  const WaitLoop loop_;
  Async::Done<Outcome> done_;
  absl::StatusOr<Outcome> last_;
  std::atomic<uint64_t> step_{0};
  std::atomic<bool> cancelled_{false};
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_NODE_WAITING_CALL_H_
