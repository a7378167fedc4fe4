#include "vigil/internal/forward/forwarder.h"

#include <future>
#include <variant>

#include "absl/strings/str_cat.h"
#include "engine/base/reason.h"

namespace vigil {
namespace {

// How many actions a caller carries out at most; they may be those of others.
constexpr size_t kActionsMax = 64;

absl::StatusOr<Outcome> OutcomeOf(const Command& command,
                                  const absl::StatusOr<ForwardReply>& reply) {
  if (!reply.ok()) return reply.status();
  Outcome outcome;
  outcome.tuple.assign(reply->outcome);
  outcome.popped = reply->popped;
  const absl::Status concluded =
      reply->status.ok() ? Conclude(command, reply->receipt, outcome)
                         : Conclude(command, reply->status, outcome);
  if (!concluded.ok()) return concluded;
  return outcome;
}

}  // namespace

Forwarder::Forwarder(const ForwarderOptions& options,
                     ForwardTransport& transport, ForwardHandler& own_server,
                     AwaitRecord await_record, const Clock& clock)
    : options_(options),
      transport_(transport),
      own_server_(own_server),
      await_record_(std::move(await_record)),
      clock_(clock),
      core_(options.core, options.seed) {}

void Forwarder::SetRoute(std::optional<ForwardRoute> route) {
  MutexLock lock(mu_);
  route_ = std::move(route);
  route_is_new_ = true;
  // Otherwise there is no write to send again, and no connection to close.
  if (used_) worker_.Wake();
}

void Forwarder::ApplyRoute(MonoTime now) {
  if (std::exchange(route_is_new_, false)) core_.OnRoute(route_, now);
}

absl::StatusOr<Outcome> Forwarder::Await(const Command& command) {
  // Shared: set_value() may still be running when get() has returned.
  const auto promise =
      std::make_shared<std::promise<absl::StatusOr<Outcome>>>();
  Begin(command, OnFull::kWait,
        [promise](auto outcome) { promise->set_value(std::move(outcome)); });
  return promise->get_future().get();
}

uint64_t Forwarder::Begin(const Command& command, OnFull on_full, Done done,
                          std::optional<uint32_t> slot) {
  const size_t bytes = BytesOf(command);
  const bool pops = IsPop(command);
  if (bytes > options_.command_bytes_max) {
    done(engine::TooLargeError(absl::StrCat(
        "the write has ", bytes,
        " bytes; allowed when it is forwarded: ", options_.command_bytes_max)));
    return 0;
  }
  absl::StatusOr<uint64_t> number =
      absl::CancelledError("the node is being destroyed; nothing was applied");
  std::shared_ptr<const Command> copy = CopyCommand(command);
  Step([&](MonoTime now) ABSL_NO_THREAD_SAFETY_ANALYSIS {
    if (stopped_ || draining_ || (slot && !core_.Prefer(*slot))) return;
    if (absl::Status held = worker_.Hold(); !held.ok()) {
      number = std::move(held);
      return;
    }
    used_ = true;
    ApplyRoute(now);
    number = core_.Begin(now + command.timeout, on_full == OnFull::kWait, bytes,
                         now, pops);
    if (!number.ok()) return worker_.Release();
    pending_.emplace(*number, Pending{std::move(copy), std::move(done)});
  });
  if (number.ok()) return *number;
  done(std::move(number).status());
  return 0;
}

void Forwarder::Cancel(uint64_t write) {
  Step([&](MonoTime now)
           ABSL_NO_THREAD_SAFETY_ANALYSIS { core_.Cancel(write, now); });
}

void Forwarder::Drain(MonoTime deadline) {
  MutexLock lock(mu_);
  draining_ = true;
  while (!pending_.empty() && changed_.WaitUntil(mu_, deadline)) continue;
}

void Forwarder::Stop() {
  Step([&](MonoTime) ABSL_NO_THREAD_SAFETY_ANALYSIS {
    stopped_ = true;
    core_.CancelAll();
  });
  worker_.Stop();
  if (TakeLeftActions()) CarryOut(SIZE_MAX);
  // Another thread may still be carrying out the last actions.
  MutexLock lock(mu_);
  while (carrying_out_) changed_.Wait(mu_);
}

ForwardingStatus Forwarder::counters() const {
  MutexLock lock(mu_);
  return core_.counters();
}

size_t Forwarder::bytes() const {
  MutexLock lock(mu_);
  return core_.bytes();
}

void Forwarder::Step(absl::FunctionRef<void(MonoTime now)> change, Then then) {
  {
    MutexLock lock(mu_);
    // Cancel() may be called when the node is gone, and with it the clock.
    change(stopped_ ? MonoTime{} : clock_.Mono());
    for (ForwardCore::Action& each : core_.TakeActions())
      actions_.push_back(std::move(each));
    if (core_.next_time() < sleeps_until_) worker_.Wake();
    if (carrying_out_ || actions_.empty()) return;
    carrying_out_ = true;
    if (then == Then::kLeaveIt && !stopped_) return LeaveToThread();
  }
  CarryOut(kActionsMax);
}

void Forwarder::LeaveToThread() {
  by_thread_ = true;
  worker_.Wake();
}

bool Forwarder::TakeLeftActions() {
  MutexLock lock(mu_);
  return std::exchange(by_thread_, false);
}

void Forwarder::CarryOut(size_t actions_max) {
  for (size_t i = 0;; ++i) {
    std::optional<ForwardCore::Action> action;
    {
      MutexLock lock(mu_);
      if (actions_.empty()) {
        carrying_out_ = false;
        if (stopped_) changed_.NotifyAll();
        return;
      }
      if (i == actions_max && !stopped_) return LeaveToThread();
      action.emplace(std::move(actions_.front()));
      actions_.pop_front();
    }
    std::visit([this](auto& each) { Execute(each); }, *action);
  }
}

void Forwarder::Execute(ForwardCore::Send& send) {
  ForwardRequest request{.session = options_.session,
                         .slot = send.slot,
                         .sequence = send.sequence,
                         .epoch = send.route.epoch,
                         .in_doubt = send.in_doubt,
                         .command = nullptr,
                         .time_left = send.time_left};
  const auto answered = [this, write = send.write, copy = send.copy](
                            absl::StatusOr<ForwardReply> answer) {
    Step([&](MonoTime now) ABSL_NO_THREAD_SAFETY_ANALYSIS {
      core_.OnAnswer(write, copy, std::move(answer), now);
    });
  };
  bool held_up = false;
  {
    MutexLock lock(mu_);
    const auto it = pending_.find(send.write);
    if (it == pending_.end()) return;  // the write has ended meanwhile
    request.command = it->second.command;
    held_up = core_.IsHeldUp(send.write);
  }
  if (held_up) {
    answered(NotSentError("an earlier write has to be sent first"));
  } else if (send.route.here) {
    // Not through the network: a node need not be able to reach its own address.
    own_server_.Serve(request, answered);
  } else {
    transport_.Call(send.route.address, request, answered);
  }
}

void Forwarder::Execute(ForwardCore::CatchUp& wait) {
  bool recent = false;
  {
    MutexLock lock(mu_);
    const auto it = pending_.find(wait.write);
    recent = it != pending_.end() && wait.receipt.index != 0 &&
             it->second.command->kind != Command::Kind::kWait;
  }
  await_record_(
      wait.receipt, recent, wait.deadline, [this, write = wait.write] {
        Step([&](MonoTime)
                 ABSL_NO_THREAD_SAFETY_ANALYSIS { core_.OnCaughtUp(write); },
             Then::kLeaveIt);
      });
}

void Forwarder::Execute(ForwardCore::Finish& finish) {
  if (finish.large_entry) {
    Begin(
        internal::CommandOf(internal::kBatchRule,
                            WriteOptions{.ack = Ack::kMemory}),
        OnFull::kWait, [](const auto&) {}, finish.slot);
  }
  Pending ended;
  {
    MutexLock lock(mu_);
    const auto it = pending_.find(finish.write);
    ended = std::move(it->second);
    pending_.erase(it);
    worker_.Release();
    if (draining_) changed_.NotifyAll();
  }
  ended.done(OutcomeOf(*ended.command, finish.result));
}

void Forwarder::Execute(ForwardCore::KeepOnly& keep) {
  transport_.KeepOnly(keep.address);
}

MonoTime Forwarder::Run() {
  if (TakeLeftActions()) CarryOut(SIZE_MAX);
  Step([&](MonoTime now) ABSL_NO_THREAD_SAFETY_ANALYSIS {
    if (stopped_) return;
    sleeps_until_ = MonoTime{};  // it is awake, and need not be woken
    ApplyRoute(now);
    if (now >= core_.next_time()) core_.OnTime(now);
  });
  MutexLock lock(mu_);
  return sleeps_until_ = core_.next_time();
}

}  // namespace vigil
