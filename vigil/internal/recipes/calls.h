// Code shared by the recipes (locks, queues and so on) for calling their engine operations
// (engine/types/recipes/) and for waiting.
#ifndef VIGIL_INTERNAL_RECIPES_CALLS_H_
#define VIGIL_INTERNAL_RECIPES_CALLS_H_

#include <algorithm>
#include <functional>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>

#include "absl/status/statusor.h"
#include "engine/concurrency/mutex.h"
#include "vigil/internal/steps.h"
#include "vigil/store.h"

namespace vigil::recipes {

using internal::Command;
using internal::Outcome;

// Returns true if a call that is allowed to wait should retry after `error`. The retry follows
// after kBackOff, which is a fraction of the duration of a failover.
inline bool IsTransient(const absl::Status& error) {
  return absl::IsUnavailable(error) || absl::IsDeadlineExceeded(error) ||
         absl::IsResourceExhausted(error);
}
inline constexpr absl::Duration kBackOff = absl::Milliseconds(100);
// The timeout of a command that cleans up after an abandoned call (CallStep::undo), for example by
// releasing a lock. Closing the store may wait this long for the command.
inline constexpr absl::Duration kUndoTimeout = absl::Seconds(1);

inline absl::Status InvalidOption(const std::string& option, const std::string& value,
                                  const char* allowed) {
  return absl::InvalidArgumentError(option + " is " + value + "; allowed: " + allowed);
}

// Returns `options` with the Ack and the time-out that the recipe's writes on `target` get.
template <typename Options>
Options WithDefaultsOf(const WriteCommands& target, Options options,
                       Ack of_recipe = internal::kRecipeAck) {
  options.ack = internal::Access::Resolve(target, options.ack, of_recipe);
  options.timeout = internal::Access::Resolve(target, options.timeout);
  return options;
}

// Holds back a lock or a job until the caller's node has the record that has granted it. Otherwise the
// caller's reads could miss what the previous holder has written, or the data of the job.
//
// Pure.
class CatchUpWait {
 public:
  // The request was sent at `sent`, with `timeout`. The wait leaves at least half of `lease`, so that
  // a job is given back before the master counts its attempt as failed.
  CatchUpWait(const Receipt& grant, MonoTime sent, absl::Duration timeout, absl::Duration lease)
      : grant_(grant), until_(sent + std::min(timeout, lease / 2)) {}

  // `outcome` is that of the request, or of the step that this function has last returned. Returns the
  // next step, which is kEnd if the node has the record. After an error, give the grant back.
  absl::StatusOr<CallStep> After(const absl::StatusOr<Outcome>& outcome, MonoTime now) const;

 private:
  Receipt grant_;
  MonoTime until_;
};

inline HookedAsync& HooksOf(Store& store) { return Hooks(store.async()); }

// A command (or the error from building it), with the function that converts its outcome to a T.
template <typename T>
struct OneCall {
  absl::StatusOr<T> Run(WriteCommands& target) const {
    if (!command.ok()) return command.status();
    Outcome outcome;
    if (absl::Status s = internal::Access::Execute(target, **command, outcome); !s.ok()) return s;
    return convert(outcome);
  }
  // Returns the call in its asynchronous form.
  // REQUIRES: `store` is not null if `command` is OK.
  Deferred<T> Defer(Store* store) const {
    return [store, call = *this](Done<T> done) {
      if (!call.command.ok()) return OperationOf(call.command.status());
      auto answer = [call, done = std::move(done)](absl::StatusOr<Outcome> outcome) mutable {
        if (done) done(outcome.ok() ? call.convert(*outcome) : outcome.status());
      };
      return HooksOf(*store).Execute(**call.command, std::move(answer), AckDelivery::kPosted);
    };
  }

  absl::StatusOr<SharedCommand> command;
  std::function<absl::StatusOr<T>(const Outcome&)> convert;
};

// Asks the application's work on this thread to stop when `cancel` is triggered or the store
// closes. A closing store then waits up to a few seconds for this guard to be destroyed, so that
// the work can release its lock or its job.
class CloseGuard {
 public:
  CloseGuard(Store& store, const std::stop_token& cancel);
  ~CloseGuard();

  std::stop_token token() const { return stop_.get_token(); }

 private:
  using OnStop = std::stop_callback<std::function<void()>>;

  const std::thread::id thread_ = std::this_thread::get_id();
  std::stop_source stop_;
  Mutex mu_;
  CondVar changed_;
  MonoTime open_until_ ABSL_GUARDED_BY(mu_);
  OnStop on_cancel_, on_closing_;
  Subscription on_close_;
};

}  // namespace vigil::recipes

#endif  // VIGIL_INTERNAL_RECIPES_CALLS_H_
