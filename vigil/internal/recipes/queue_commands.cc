#include "vigil/internal/recipes/queue_commands.h"

#include <algorithm>

#include "engine/command/duration_check.h"

namespace vigil::recipes {
namespace {

absl::Status CheckFinite(const char* name, absl::Duration delay) {
  if (delay != absl::InfiniteDuration()) return internal::CheckDuration(name, delay);
  return InvalidOption(name, "infinite", "a finite one");
}

absl::Status Validate(const QueueOptions& options) {
  if (options.lease < absl::Milliseconds(1) || options.lease > absl::Hours(24))
    return InvalidOption("lease", absl::FormatDuration(options.lease), "1ms to 24h");
  if (options.max_attempts < 1)
    return InvalidOption("max_attempts", std::to_string(options.max_attempts), "1 or more");
  if (std::min(options.backoff, options.max_backoff) < absl::ZeroDuration())
    return InvalidOption("backoff or max_backoff", "negative", "0 or more");
  if (options.timeout && *options.timeout <= absl::ZeroDuration())
    return InvalidOption("timeout", absl::FormatDuration(*options.timeout), "more than 0");
  if (options.time_limit <= absl::ZeroDuration())
    return InvalidOption("time_limit", absl::FormatDuration(options.time_limit), "more than 0");
  return CheckFinite("backoff or max_backoff", std::max(options.backoff, options.max_backoff));
}

}  // namespace

QueueCommands::QueueCommands(std::string_view queue, const QueueOptions& given,
                             absl::Duration default_timeout)
    : name(queue),
      key(internal::kQueuePrefix + name),
      options(given),
      timeout(internal::Resolve(given.timeout, default_timeout)),
      valid(Validate(given)) {}

OneCall<PushResult> QueueCommands::Push(std::string_view data, const PushOptions& push) const {
  absl::Status s = CheckFinite("delay", push.delay);
  // Limit the size, so that any job can also be pushed in a Client's transaction, whose writes must
  // fit into a request of 1 MiB.
  if (data.size() > Queue::kMaxJobBytes)
    s = InvalidOption("the size of the job", std::to_string(data.size()), "up to 256 KiB");
  if (push.id.size() > 256) s = InvalidOption("id", "too long", "up to 256 bytes");
  if (push.priority < -100 || push.priority > 100)
    s = InvalidOption("priority", std::to_string(push.priority), "-100 to 100");
  if (!s.ok()) return {s, nullptr};
  return {
      Make({.rule = "queue.push", .value = data}, push.id, push.priority, push.delay),
      [id = std::string(push.id)](const Outcome& outcome) -> absl::StatusOr<PushResult> {
        if (!outcome.As<bool>())
          return absl::AlreadyExistsError("a job with this id waits already; nothing was applied");
        return PushResult{id, outcome.receipt};
      }};
}

OneCall<Receipt> QueueCommands::Retry(const Job& job, absl::Duration delay,
                                      std::string_view error) const {
  if (absl::Status s = CheckFinite("delay", delay); !s.ok()) return {s, nullptr};
  return End("queue.retry", job, error.substr(0, 1024), delay);
}

OneCall<Receipt> QueueCommands::Extend(const Job& job) const {
  return {End("queue.extend", job, options.lease).command,
          [](const Outcome& outcome) -> absl::StatusOr<Receipt> {
            if (!outcome.As<bool>())
              return absl::NotFoundError("the job is done, or was queued again");
            return outcome.receipt;
          }};
}

CallStep Popper::Step(CallStep::Kind kind) const {
  const QueueOptions& options = queue_->options;
  return {kind, *queue_->Make({.rule = "queue.pop"}, token_, options.lease, options.max_attempts),
          since_ + wait_, since_};
}

CallStep Popper::Start(MonoTime now) {
  since_ = sent = now;
  return Step(wait_ <= absl::ZeroDuration() || queue_->busy ? CallStep::kExecute
                                                            : CallStep::kAwait);
}

CallStep Popper::OnWaited(bool ready, MonoTime now) {
  sent = now;
  if (ready) return Step(CallStep::kExecute);
  counting_ = true;
  const SharedCommand status = *queue_->Make({.rule = "queue.status"});
  Command unconfirmed = *status;
  unconfirmed.ack = Ack::kMemory;
  return {CallStep::kExecute, CopyCommand(unconfirmed)};
}

CallStep Popper::OnOutcome(absl::StatusOr<Outcome> outcome, MonoTime now) {
  if (popped_) return HandOut(outcome, now);
  if (std::exchange(counting_, false)) {
    if (!outcome.ok()) return Abort(outcome.status());
    return outcome->As<QueueStatus>().ready > 0 ? OnWaited(true, now) : CallStep{};
  }
  const bool has_time = now < since_ + wait_;
  queue_->busy = outcome.ok() && !outcome->tuple.empty();
  if (outcome.ok() && outcome->tuple.empty()) return has_time ? Step(CallStep::kAwait) : CallStep{};
  if (outcome.ok()) {
    popped_.emplace(outcome->As<Job>(),
                    CatchUpWait(outcome->receipt, sent, queue_->timeout, queue_->options.lease));
    return HandOut(outcome, now);
  }
  const absl::Status& error = outcome.status();
  CallStep next = TryAgain(error, now);
  if (absl::IsDeadlineExceeded(error) || absl::IsCancelled(error)) next.undo = GiveBack();
  return next;
}

CallStep Popper::HandOut(const absl::StatusOr<Outcome>& outcome, MonoTime now) {
  auto& [job, catch_up] = *popped_;
  const absl::StatusOr<CallStep> step = catch_up.After(outcome, now);
  if (!step.ok()) {
    const SharedCommand undo = GiveBack();
    CallStep next = TryAgain(step.status(), now);
    next.undo = undo;
    return next;
  }
  if (step->kind != CallStep::kEnd) return *step;
  job.token = token_;
  result = std::move(job);
  popped_.reset();
  return {};
}

CallStep Popper::TryAgain(const absl::Status& error, MonoTime now) {
  if (!IsTransient(error) || now >= since_ + wait_) return Abort(error);
  return {.kind = CallStep::kPause, .until = std::min(now + kBackOff, since_ + wait_)};
}

CallStep Popper::Abort(absl::Status why) {
  result = std::move(why);
  return {.undo = popped_ ? GiveBack() : nullptr};
}

SharedCommand Popper::GiveBack() {
  popped_.reset();
  return *queue_->Make({.rule = "queue.give_back", .timeout = kUndoTimeout}, std::string_view(),
                       std::exchange(token_, random_()));
}

}  // namespace vigil::recipes
