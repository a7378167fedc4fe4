// How the recipes call their rules (engine/types/recipes/), and wait.
#ifndef VIGIL_INTERNAL_RECIPES_CALLS_H_
#define VIGIL_INTERNAL_RECIPES_CALLS_H_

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

// Whether a call that may wait tries again after this error, and how soon: in a fraction
// of a failover.
inline bool IsTransient(const absl::Status& error) {
  return absl::IsUnavailable(error) || absl::IsDeadlineExceeded(error) ||
         absl::IsResourceExhausted(error);
}
inline constexpr absl::Duration kBackOff = absl::Milliseconds(100);
// Of a CallStep::undo. A store that closes waits for it.
inline constexpr absl::Duration kUndoTimeout = absl::Seconds(1);

inline absl::Status InvalidOption(const std::string& option, const std::string& value,
                                  const char* allowed) {
  return absl::InvalidArgumentError(option + " is " + value + "; allowed: " + allowed);
}

// Returns `options`, with the Ack that the recipe's writes on `target` wait for.
template <typename Options>
Options WithResolvedAck(const WriteCommands& target, Options options) {
  options.ack = internal::Access::Resolve(target, options.ack, internal::kRecipeAck);
  return options;
}

inline HookedAsync& HooksOf(Store& store) { return Hooks(store.async()); }

// One command, or why there is none; and what makes a result of its outcome.
template <typename T>
struct OneCall {
  absl::StatusOr<T> Run(WriteCommands& target) const {
    if (!command.ok()) return command.status();
    Outcome outcome;
    if (absl::Status s = internal::Access::Execute(target, **command, outcome); !s.ok()) return s;
    return convert(outcome);
  }
  // REQUIRES: `store` is null only if there is no command.
  Deferred<T> Defer(Store* store) const {
    return [store, call = *this](Async::Done<T> done) {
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

// Tells the application's work on this thread to stop, if the caller cancels it or the store
// closes. Then the store stays open until this object ends, for some seconds at most, so that
// the work can give up its lock or its job.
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
