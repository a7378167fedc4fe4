#include "vigil/internal/steps.h"

#include <future>
#include <optional>
#include <utility>

#include "engine/base/reason.h"
#include "engine/command/duration_check.h"
#include "engine/concurrency/mutex.h"
#include "vigil/change.h"
#include "vigil/internal/tasks/one_shot.h"
#include "vigil/internal/write/wait_loop.h"

namespace vigil {
namespace {

// Prepares the next step of a call that takes several steps, such as acquiring a lock. If the step
// has an `undo` command, which reverts an earlier step, sends that command without waiting for it.
// Returns `step`. If `cancelled` is true, aborts the call and returns its final step instead.
CallStep Prepared(HookedAsync& async, StepMachine& machine, CallStep step, bool cancelled) {
  if (step.undo) async.Execute(*step.undo, nullptr, AckDelivery::kInline).status().IgnoreError();
  if (!cancelled || step.kind == CallStep::kEnd) return step;
  return Prepared(async, machine, machine.Abort(WaitCancelled()), false);
}

CallStep NextAfter(StepMachine& machine, absl::StatusOr<Outcome> outcome) {
  return machine.OnOutcome(std::move(outcome), SystemClock().Mono());
}
CallStep NextAfter(StepMachine& machine, const absl::StatusOr<bool>& ready) {
  if (ready.ok()) return machine.OnWaited(*ready, SystemClock().Mono());
  // kUnavailable means that no node could be reached. The command would have failed in the same
  // way, so the error is treated as the command's outcome.
  return absl::IsUnavailable(ready.status())
             ? machine.OnOutcome(ready.status(), SystemClock().Mono())
             : machine.Abort(ready.status());
}

// Begins `step`. `done` must accept both a command's Outcome and a wait's bool, each in a StatusOr.
AsyncOperation BeginStep(HookedAsync& async, const CallStep& step, auto done,
                         AckDelivery delivery) {
  return step.kind == CallStep::kExecute ? async.Execute(*step.command, std::move(done), delivery)
                                         : async.Await(step, std::move(done), delivery);
}
CallStep NextAfterRefusal(StepMachine& machine, const CallStep& step, const absl::Status& why) {
  return step.kind == CallStep::kExecute ? NextAfter(machine, absl::StatusOr<Outcome>(why))
                                         : machine.Abort(why);
}

// Runs a StepMachine asynchronously. Each step is a separate asynchronous operation, whose callback
// keeps this object alive. A node or client completes all such operations when it closes, so the
// call cannot outlive the node or client.
class SteppedCall final : public Cancellable, public std::enable_shared_from_this<SteppedCall> {
 public:
  SteppedCall(HookedAsync& async, std::shared_ptr<StepMachine> machine,
              absl::AnyInvocable<void()> ended)
      : async_(async), machine_(std::move(machine)), ended_(std::move(ended)) {}

  // Begins `step`. Returns an error if the step was refused.
  absl::Status Begin(const CallStep& step) {
    const auto done = [self = shared_from_this()](auto answer) {
      self->Continue(NextAfter(*self->machine_, std::move(answer)));
    };
    // The lock keeps the next step from setting present_ before this step has set it.
    const MutexLock lock(mu_);
    const AsyncOperation begun = BeginStep(async_, step, done, AckDelivery::kPosted);
    present_ = step.cancellable ? begun : AsyncOperation();
    if (cancelled_) present_.Cancel();
    return begun.status();
  }
  void Cancel(uint64_t) override {
    cancelled_ = true;
    const MutexLock lock(mu_);
    present_.Cancel();
  }

 private:
  void Continue(CallStep step) {
    while ((step = Prepared(async_, *machine_, step, cancelled_)).kind != CallStep::kEnd) {
      const absl::Status accepted = Begin(step);
      if (accepted.ok()) return;
      step = NextAfterRefusal(*machine_, step, accepted);
    }
    // Clearing `ended_` destroys its captures on this thread, and not later on another thread.
    std::exchange(ended_, nullptr)();
  }

  HookedAsync& async_;
  const std::shared_ptr<StepMachine> machine_;
  absl::AnyInvocable<void()> ended_;
  std::atomic<bool> cancelled_{false};
  Mutex mu_;
  AsyncOperation present_ ABSL_GUARDED_BY(mu_);
};

// The state machine that runs a WaitLoop for a command with a `wait`, such as a blocking pop.
struct WaitingCommand final : StepMachine {
  explicit WaitingCommand(const Command& command)
      : attempt{.kind = CallStep::kExecute,
                .command = CopyCommand(WaitLoop::AttemptOf(command)),
                .cancellable = false},
        loop(SystemClock().Mono(), command.wait) {}

  CallStep Start(MonoTime) override { return attempt; }
  CallStep OnOutcome(absl::StatusOr<Outcome> outcome, MonoTime now) override {
    result = std::move(outcome);
    const std::optional<WaitStep> wait = loop.After(result, now);
    return wait ? wait->For(attempt.command) : CallStep{};
  }
  CallStep OnWaited(bool ready, MonoTime) override { return ready ? attempt : CallStep{}; }
  CallStep Abort(absl::Status why) override {
    result = std::move(why);
    return {};
  }

  const CallStep attempt;
  const WaitLoop loop;
  absl::StatusOr<Outcome> result;
};

}  // namespace

void AsyncOperation::Cancel() const {
  const auto waits = waits_.lock();
  if (waits != nullptr && !waits->forked()) waits->Cancel(number_);
}

void HookedAsync::Run(StepMachine& machine, const std::stop_token& cancel) {
  CallStep step = machine.Start(SystemClock().Mono());
  while ((step = Prepared(*this, machine, step, cancel.stop_requested())).kind != CallStep::kEnd) {
    // OneShot is not used here, because it notifies while holding its lock, and the woken thread
    // would block again on that lock. The promise is shared, because set_value() may still be
    // running when get() has returned.
    const auto next = std::make_shared<std::promise<absl::AnyInvocable<CallStep()>>>();
    const auto done = [&machine, next](auto answer) {
      next->set_value([&machine, answer = std::move(answer)]() mutable {
        return NextAfter(machine, std::move(answer));
      });
    };
    const AsyncOperation begun = BeginStep(*this, step, done, AckDelivery::kInline);
    const std::stop_callback on_cancel(step.cancellable ? cancel : std::stop_token(),
                                       [&] { begun.Cancel(); });
    step = begun.accepted() ? next->get_future().get()()
                            : NextAfterRefusal(machine, step, begun.status());
  }
}

AsyncOperation HookedAsync::Start(std::shared_ptr<StepMachine> machine,
                                  absl::AnyInvocable<void()> ended) {
  const CallStep first = machine->Start(SystemClock().Mono());
  const auto call = std::make_shared<SteppedCall>(*this, std::move(machine), std::move(ended));
  if (absl::Status s = call->Begin(first); !s.ok()) return OperationOf(s);
  return OperationOf(call, 0);
}

absl::StatusOr<Outcome> HookedAsync::Finish(const Command& command, const std::stop_token& cancel) {
  constexpr absl::Duration kAfterCancel = absl::Milliseconds(150);
  const auto answer = std::make_shared<OneShot<absl::StatusOr<Outcome>>>();
  const AsyncOperation begun = Execute(
      command, [answer](auto outcome) { answer->Set(std::move(outcome)); }, AckDelivery::kInline);
  if (!begun.accepted()) return begun.status();
  if (answer->Await(Limit::In(absl::InfiniteDuration(), cancel)) ||
      answer->Await(Limit::In(kAfterCancel)))
    return std::move(answer->Get());
  return engine::WithUnknownOutcome(
      absl::CancelledError("the wait for the write was cancelled: its outcome is unknown"));
}

AsyncOperation HookedAsync::BeginSubscribe(SubscribeRequest request, Done<Subscription> done) {
  auto then = [this, request = std::move(request),
               done = std::move(done)](const absl::StatusOr<ReadPoint>& point) mutable {
    if (!done) return;
    if (absl::IsCancelled(point.status())) return done(point.status());
    // Without a master the subscription begins all the same, and reports a gap if there is one.
    done(subscribe(std::move(request), /*has_caught_up=*/point.ok()));
  };
  return BeginRead(
      Freshness::MaxStaleness(absl::ZeroDuration()), [] {}, WatchOptions().timeout,
      std::move(then));
}

AsyncOperation HookedAsync::Call(const Command& command, Done<Outcome> done) {
  if (internal::HasNotADuration(command)) [[unlikely]]
    return OperationOf(internal::NotADurationError(command));
  if (command.wait <= absl::ZeroDuration())
    return Execute(command, std::move(done), AckDelivery::kPosted);
  const auto call = std::make_shared<WaitingCommand>(command);
  return Start(call, [call, done = std::move(done)]() mutable {
    if (done) done(std::move(call->result));
  });
}

}  // namespace vigil
