// QueueCommands builds the commands that engine/types/recipes/queue.cc executes for one queue.
// Popper is the state machine of one call of Queue::Pop.
//
// Both are pure: they use no thread, lock or clock.
#ifndef VIGIL_INTERNAL_RECIPES_QUEUE_COMMANDS_H_
#define VIGIL_INTERNAL_RECIPES_QUEUE_COMMANDS_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "vigil/internal/recipes/calls.h"
#include "vigil/recipes/queue.h"

namespace vigil {

auto TupleMembers(MaybeConst<Job> auto& s) { return std::tie(s.data, s.id, s.attempt, s.error); }

}  // namespace vigil

namespace vigil::recipes {

struct QueueCommands {
  // REQUIRES: given.ack is not Ack::kDefault.
  QueueCommands(std::string_view queue, const QueueOptions& given,
                absl::Duration default_timeout = internal::kFallbackTimeout);

  // REQUIRES: `push` has an id.
  OneCall<PushResult> Push(std::string_view data, const PushOptions& push) const;
  OneCall<Receipt> Done(const Job& job) const { return End("queue.done", job); }
  OneCall<Receipt> Retry(const Job& job, absl::Duration delay, std::string_view error) const;
  OneCall<Receipt> Release(const Job& job) const { return End("queue.give_back", job); }
  OneCall<Receipt> Extend(const Job& job) const;

  // Fills in the key and the Ack, and the timeout unless `command` has one. Fails only if the
  // queue's options are invalid.
  absl::StatusOr<SharedCommand> Make(Command command, const auto&... arguments) const {
    if (!valid.ok()) return valid;
    command.key = {key, {kProtectedDatabase}};
    command.ack = options.ack;
    if (command.timeout == absl::ZeroDuration()) command.timeout = timeout;
    return CopyCommand(internal::Request(command, arguments...).command());
  }
  OneCall<Receipt> End(internal::RuleId rule, const Job& job, const auto&... more) const {
    return {Make({.rule = rule}, job.id, job.token, more...), &Outcome::As<Receipt>};
  }

  const std::string name;
  const std::string key;
  const QueueOptions options;
  const absl::Duration timeout;  // Use this in place of options.timeout, which may be unset.
  absl::Status valid;
  // True if the last pop found a job. The next Popper then pops at once, without first checking
  // locally that a job is ready. This is only a hint.
  mutable std::atomic<bool> busy{false};
};

// Pops one job, and waits for one if necessary. Even a pop that finds no job writes a log record.
// So a waiting Popper pops only when a read-only check on its node has found a job. That node may
// lag or be partitioned, so at the end of the wait the Popper asks the master to count the jobs,
// which writes no record.
class Popper final : public StepMachine {
 public:
  // REQUIRES: the queue's options are valid, and `random` never returns the same number twice, even
  // across processes.
  Popper(std::shared_ptr<const QueueCommands> queue, absl::Duration wait,
         std::function<uint64_t()> random)
      : queue_(std::move(queue)), wait_(wait), random_(std::move(random)) {}

  CallStep Start(MonoTime now) override;
  CallStep OnOutcome(absl::StatusOr<Outcome> outcome, MonoTime now) override;
  CallStep OnWaited(bool ready, MonoTime now) override;
  CallStep Abort(absl::Status why) override;

  absl::StatusOr<Job> result = absl::NotFoundError("no job is ready");
  MonoTime sent;  // The time at which the last pop was sent.

 private:
  CallStep Step(CallStep::Kind kind) const;
  // Returns `popped_` to the caller once this node has caught up, or else gives the job back.
  CallStep HandOut(const absl::StatusOr<Outcome>& outcome, MonoTime now);
  CallStep TryAgain(const absl::Status& error, MonoTime now);
  // Returns the command that requeues whatever the last pop has taken, and draws a new token.
  SharedCommand GiveBack();

  const std::shared_ptr<const QueueCommands> queue_;
  const absl::Duration wait_;
  const std::function<uint64_t()> random_;
  MonoTime since_;
  bool counting_ = false;
  uint64_t token_ = random_();
  // Set while the master has granted a job, and this node has yet to catch up.
  std::optional<std::pair<Job, CatchUpWait>> popped_;
};

}  // namespace vigil::recipes

#endif  // VIGIL_INTERNAL_RECIPES_QUEUE_COMMANDS_H_
