#include "vigil/recipes/queue.h"

#include <algorithm>
#include <cmath>
#include <exception>
#include <optional>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "engine/base/random.h"
#include "engine/base/reason.h"
#include "engine/command/duration_check.h"
#include "vigil/internal/recipes/lease_keeper.h"
#include "vigil/internal/recipes/queue_commands.h"

namespace vigil {
namespace {

using internal::Command;
using internal::Outcome;
using recipes::OneCall;
using recipes::QueueCommands;

PushOptions WithId(PushOptions options) {
  if (options.id.empty())
    options.id = absl::StrCat(absl::Hex(RandomFromSystem(), absl::kZeroPad16));
  return options;
}

absl::StatusOr<std::vector<SharedCommand>> PushesOf(const QueueCommands& queue,
                                                    Items<std::string_view> jobs,
                                                    const PushOptions& options) {
  if (!queue.valid.ok()) return queue.valid;
  if (!options.id.empty()) return recipes::InvalidOption("id", "set", "for PushMany, none");
  std::vector<SharedCommand> pushes;
  for (const std::string_view data : jobs) {
    const absl::StatusOr<SharedCommand> push = queue.Push(data, WithId(options)).command;
    if (!push.ok()) return push.status();
    pushes.push_back(*push);
  }
  return pushes;
}

OneCall<Receipt> PushAsBatch(const QueueCommands& queue, Items<std::string_view> jobs,
                             const PushOptions& options) {
  const auto pushes = PushesOf(queue, jobs, options);
  if (!pushes.ok()) return {pushes.status(), nullptr};
  Batch batch;
  for (const SharedCommand& push : *pushes) internal::Access::Add(batch, *push);
  return {CopyCommand(internal::Access::CommandOf(batch, {queue.options.ack}, queue.timeout)),
          &Outcome::As<Receipt>};
}

// Makes `call` fail if `target` is a transaction rather than a store.
template <typename T>
OneCall<T> OnStore(const StoreOrTransaction& target, OneCall<T> call) {
  if (absl::Status s = target.RequireStore(); !s.ok()) call.command = s;
  return call;
}
template <typename T>
absl::StatusOr<T> Query(const StoreOrTransaction& target, absl::StatusOr<SharedCommand> command) {
  return OnStore<T>(target, {std::move(command), &Outcome::As<T>}).Run(target.commands());
}
template <typename T>
Deferred<T> Defer(const StoreOrTransaction& target, OneCall<T> call) {
  return OnStore(target, std::move(call)).Defer(target.store);
}

absl::StatusOr<HookedAsync*> HooksToPop(const StoreOrTransaction& target,
                                        const QueueCommands& queue) {
  if (absl::Status s = target.RequireStore(); !s.ok()) return s;
  if (!queue.valid.ok()) return queue.valid;
  return &recipes::HooksOf(*target.store);
}

// Requeues or removes dead letters. Moves at most as many jobs as were dead at the start, because a
// requeued job may fail again immediately.
absl::StatusOr<uint64_t> MoveDeadLetters(const StoreOrTransaction& target,
                                         const QueueCommands& queue, bool removes,
                                         std::optional<std::string_view> id) {
  uint64_t moved = 0;
  for (uint64_t left = id ? 1 : UINT64_MAX; left > 0;) {
    const auto turn = Query<std::pair<uint64_t, uint64_t>>(
        target, queue.Make({.rule = "queue.redrive"}, removes, left, id));
    if (!turn.ok()) return moved == 0 ? turn.status() : engine::WithUnknownOutcome(turn.status());
    moved += turn->first;
    left = turn->first == 0 ? 0 : std::min(left - turn->first, turn->second);
  }
  return moved;
}

absl::Status RunHandler(const Queue::Handler& handler, const Job& job, std::stop_token stop) {
  try {
    return handler(job, std::move(stop));
  } catch (const std::exception& thrown) {
    return absl::UnknownError(absl::StrCat("the handler threw: ", thrown.what()));
  } catch (...) {
    return absl::UnknownError("the handler threw");
  }
}

// Returns an exponential back-off with "equal jitter", so that jobs that failed together are not
// retried together.
absl::Duration BackoffAfter(int attempt, const QueueOptions& options) {
  const absl::Duration most = std::min<absl::Duration>(
      options.backoff * std::exp2(std::min(attempt - 1, 62)), options.max_backoff);
  return most * (0.5 + static_cast<double>(RandomFromSystem() % 1000) / 2000);
}

absl::Status WorkOn(const recipes::Popper& popper, const Queue::Handler& handler,
                    const QueueCommands& queue, Store& store, HookedAsync& hooks,
                    const std::stop_token& ending) {
  recipes::LeaseKeeper& keeper = recipes::LeaseKeeper::OfThisProcess();
  const Job& job = *popper.result;
  std::stop_source stop;
  const MonoTime limit = SystemClock().Mono() + queue.options.time_limit;
  const auto id = keeper.Add({recipes::Lease(queue.options.lease, popper.sent), &hooks,
                              *queue.Extend(job).command, stop, limit});
  if (!id.ok()) return id.status();
  // A closing store waits only a few seconds for the handler, so the store may be gone when the
  // handler returns. `closed` records that case. The code below holds `using_store` while it calls
  // the store. The close callback takes the same mutex, so the store cannot be destroyed during
  // such a call.
  Mutex using_store;
  bool closed = false;
  const Subscription on_close = store.OnClose([&] {
    keeper.Remove(*id);
    const MutexLock lock(using_store);
    closed = true;
  });
  const std::stop_callback on_end(ending, [&] { stop.request_stop(); });
  const absl::Status result = ending.stop_requested() ? absl::CancelledError("")
                                                      : RunHandler(handler, job, stop.get_token());
  const std::string late = SystemClock().Mono() < limit ? "" : "the time limit has passed: ";
  const SharedCommand end =
      *(result.ok() ? queue.Done(job)
        : ending.stop_requested()
            ? queue.Release(job)
            : queue.Retry(job, BackoffAfter(job.attempt, queue.options), late + result.ToString()))
           .command;
  // Report the job's result to the queue, and retry after transient errors. If that fails, the job
  // is redelivered when its lease expires.
  const MutexLock lock(using_store);
  while (!closed && recipes::IsTransient(hooks.Finish(*end, ending).status()) &&
         !stop.stop_requested())
    absl::SleepFor(recipes::kBackOff);
  keeper.Remove(*id);
  return absl::OkStatus();
}

}  // namespace

Queue::Queue(StoreOrTransaction target, OneString name, const QueueOptions& options)
    : target_(target) {
  // The time-out stays unset: a transaction's may be zero, which QueueOptions does not allow.
  QueueOptions resolved = options;
  resolved.ack = internal::Access::Resolve(target.commands(), options.ack, internal::kRecipeAck);
  commands_ = std::make_shared<QueueCommands>(
      name, resolved, internal::Access::Resolve(target.commands(), std::nullopt));
}

Queue Queue::In(Transaction& transaction) const {
  QueueOptions options = commands_->options;
  options.timeout = std::nullopt;  // The transaction's own timeout applies instead.
  return Queue(transaction, commands_->name, options);
}

KeyName Queue::key() const { return {commands_->key, {kProtectedDatabase}}; }

absl::StatusOr<PushResult> Queue::Push(OneString data, const PushOptions& options) const {
  const PushOptions push = WithId(options);
  OneCall<PushResult> call = commands_->Push(data, push);
  // In a transaction, do not turn a duplicate id into an error. The push may run only at commit, so
  // its result is not known yet.
  if (target_.transaction != nullptr)
    call.convert = [&](const Outcome&) { return PushResult{std::string(push.id), {}}; };
  return call.Run(target_.commands());
}

absl::Status Queue::PushMany(Items<std::string_view> jobs, const PushOptions& options) const {
  if (target_.store != nullptr)
    return PushAsBatch(*commands_, jobs, options).Run(*target_.store).status();
  // In a transaction, push the jobs one by one, since the transaction already makes them atomic. On
  // a replica a transaction is optimistic, and is retried if a key that it has read changes. Unlike
  // a batch, a single push does not read the queue there, but is deferred to the master's commit.
  // So other users of the queue cause no retry.
  const auto pushes = PushesOf(*commands_, jobs, options);
  if (!pushes.ok()) return pushes.status();
  for (const SharedCommand& push : *pushes) {
    Outcome outcome;
    if (absl::Status s = internal::Access::Execute(*target_.transaction, *push, outcome); !s.ok())
      return s;
  }
  return absl::OkStatus();
}

absl::Status Queue::Work(const Handler& handler, const std::stop_token& cancel) const {
  const absl::StatusOr<HookedAsync*> hooks = HooksToPop(target_, *commands_);
  if (!hooks.ok()) return hooks.status();
  const recipes::CloseGuard ending(*target_.store, cancel);
  while (!ending.token().stop_requested()) {
    recipes::Popper popper(commands_, absl::InfiniteDuration(), RandomFromSystem);
    (*hooks)->Run(popper, ending.token());
    const absl::StatusOr<Job>& job = popper.result;
    if (!job.ok()) return job.status();
    const absl::Status worked =
        WorkOn(popper, handler, *commands_, *target_.store, **hooks, ending.token());
    if (!worked.ok()) {
      Release(*job).IgnoreError();
      return worked;
    }
  }
  return absl::CancelledError("the call was cancelled, or the store was closed");
}

absl::StatusOr<Job> Queue::Pop(Duration wait, const std::stop_token& cancel) const {
  const absl::StatusOr<HookedAsync*> hooks = HooksToPop(target_, *commands_);
  if (!hooks.ok()) return hooks.status();
  if (absl::Status s = internal::CheckDuration("wait", wait); !s.ok()) return s;
  recipes::Popper popper(commands_, wait, RandomFromSystem);
  (*hooks)->Run(popper, cancel);
  return std::move(popper.result);
}

absl::Status Queue::Done(const Job& job) const {
  return commands_->Done(job).Run(target_.commands()).status();
}
absl::Status Queue::Retry(const Job& job, Duration delay, OneString error) const {
  return commands_->Retry(job, delay, error).Run(target_.commands()).status();
}
absl::Status Queue::Release(const Job& job) const {
  return commands_->Release(job).Run(target_.commands()).status();
}
absl::Status Queue::Extend(const Job& job) const {
  return OnStore(target_, commands_->Extend(job)).Run(target_.commands()).status();
}

absl::Status Queue::Cancel(OneString id) const {
  return Query<bool>(target_, commands_->Make({.rule = "queue.cancel"}, id)).status();
}
absl::Status Queue::Clear() const {
  return Query<Receipt>(target_, commands_->Make({.rule = "key.delete"})).status();
}

absl::StatusOr<std::vector<Job>> Queue::DeadLetters(size_t count, size_t skip) const {
  return Query<std::vector<Job>>(
      target_,
      commands_->Make({.kind = Command::Kind::kRead, .rule = "queue.dead_letters"}, count, skip));
}
absl::StatusOr<uint64_t> Queue::Redrive(OneString id) const {
  if (id.empty())
    return recipes::InvalidOption("id", "empty", "the id of a job; RedriveAll requeues all jobs");
  return MoveDeadLetters(target_, *commands_, /*removes=*/false, std::string_view(id));
}
absl::StatusOr<uint64_t> Queue::RedriveAll() const {
  return MoveDeadLetters(target_, *commands_, /*removes=*/false, std::nullopt);
}
absl::StatusOr<uint64_t> Queue::ClearDeadLetters() const {
  return MoveDeadLetters(target_, *commands_, /*removes=*/true, std::nullopt);
}

absl::StatusOr<QueueStatus> Queue::status() const {
  auto status = Query<QueueStatus>(
      target_, commands_->Make({.kind = Command::Kind::kRead, .rule = "queue.status"}));
  if (status.ok()) status->name = commands_->name;
  return status;
}

Deferred<Job> AsyncQueue::Pop(Duration wait) const {
  return [queue = queue_, wait](vigil::Done<Job> done) {
    const absl::StatusOr<HookedAsync*> hooks = HooksToPop(queue.target_, *queue.commands_);
    if (!hooks.ok()) return OperationOf(hooks.status());
    if (absl::Status s = internal::CheckDuration("wait", wait); !s.ok()) return OperationOf(s);
    const auto popper = std::make_shared<recipes::Popper>(queue.commands_, wait, RandomFromSystem);
    return (*hooks)->Start(popper, [popper, done = std::move(done)]() mutable {
      if (done) done(std::move(popper->result));
    });
  };
}
// A Deferred may be begun several times. Push and PushMany therefore draw their random ids when the
// call begins. Otherwise the queue would take the later pushes for duplicates of the first.
Deferred<PushResult> AsyncQueue::Push(OneString data, const PushOptions& options) const {
  return [queue = queue_, job = std::string(data), options](vigil::Done<PushResult> done) {
    return Defer(queue.target_, queue.commands_->Push(job, WithId(options))).Then(std::move(done));
  };
}
Deferred<Receipt> AsyncQueue::PushMany(Items<std::string_view> jobs,
                                       const PushOptions& options) const {
  std::vector<std::string> copies(jobs.begin(), jobs.end());
  return [queue = queue_, copies = std::move(copies), options](vigil::Done<Receipt> done) {
    return Defer(queue.target_, PushAsBatch(*queue.commands_, copies, options))
        .Then(std::move(done));
  };
}
Deferred<Receipt> AsyncQueue::Done(const Job& job) const {
  return Defer(queue_.target_, queue_.commands_->Done(job));
}
Deferred<Receipt> AsyncQueue::Retry(const Job& job, Duration delay, OneString error) const {
  return Defer(queue_.target_, queue_.commands_->Retry(job, delay, error));
}
Deferred<Receipt> AsyncQueue::Release(const Job& job) const {
  return Defer(queue_.target_, queue_.commands_->Release(job));
}
Deferred<Receipt> AsyncQueue::Extend(const Job& job) const {
  return Defer(queue_.target_, queue_.commands_->Extend(job));
}

}  // namespace vigil
