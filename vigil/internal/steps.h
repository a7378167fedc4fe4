// Calls that consist of several steps, such as a blocking pop. A pure StepMachine decides on the
// next step. HookedAsync executes the step, on the caller's thread or on the callback thread.
//
//   Start ─▶ CallStep ─┬─ kExecute ───────▶ OnOutcome ─┬─▶ the next CallStep
//                      ├─ kAwait, kPause ─▶ OnWaited ──┘
//                      └─ kEnd
#ifndef VIGIL_INTERNAL_STEPS_H_
#define VIGIL_INTERNAL_STEPS_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "engine/command/command.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/fork.h"
#include "vigil/async.h"
#include "vigil/internal/access.h"

namespace vigil {

class CacheService;

// A command that owns its bytes.
using SharedCommand = std::shared_ptr<const internal::Command>;
SharedCommand CopyCommand(const internal::Command& command);

// Where a completion callback runs. With kPosted it runs on the callback thread. With kInline it
// runs on any thread, possibly under locks, and must only signal.
enum class AckDelivery { kPosted, kInline };

struct CallStep {
  enum Kind {
    kEnd,
    kExecute,
    kAwait,  // Waits until `command` would have a result, without executing the command.
    kPause,
  };
  Kind kind = kEnd;
  SharedCommand command = nullptr;
  MonoTime until = {};
  MonoTime since = {};  // When the call began. Determines the call's place in the wait queue.
  bool cancellable = true;
  // If set, a command that reverts what an earlier step may have done. It is sent before this step,
  // and its result is not awaited.
  SharedCommand undo = nullptr;
};

// Decides the steps of one call. The machine itself stores the result of the call.
class StepMachine {
 public:
  virtual ~StepMachine() = default;
  virtual CallStep Start(MonoTime now) = 0;
  virtual CallStep OnOutcome(absl::StatusOr<internal::Outcome> outcome, MonoTime now) = 0;
  // Called after a kAwait or a kPause. `ready` is false if a kAwait has timed out.
  virtual CallStep OnWaited(bool ready, MonoTime now) = 0;
  // Called when the requested step cannot run, or a wait is interrupted. Returns a kEnd step.
  virtual CallStep Abort(absl::Status why) = 0;
};

// Cancellable: the interface through which an AsyncOperation is cancelled, by its number.
// Thread-safe.
class Cancellable {
 public:
  virtual ~Cancellable() = default;
  // Does nothing if the operation has ended already.
  virtual void Cancel(uint64_t number) = 0;
  // Returns true in the child of a fork(), which must not take the locks of this inherited object.
  bool forked() const { return origin_.forked(); }

 private:
  const ForkDetector origin_;
};

// These create an AsyncOperation. The first overload is for a call that was refused or has already
// completed. The second is for a call that can be cancelled through `waits`.
inline AsyncOperation OperationOf(absl::Status status) {
  return internal::Access::Operation(std::move(status));
}
inline AsyncOperation OperationOf(std::weak_ptr<Cancellable> waits, uint64_t number) {
  return internal::Access::Operation(std::move(waits), number);
}

// The arguments of Store::Subscribe.
struct SubscribeRequest {
  std::string channel;
  std::function<void(std::string_view)> callback;
  std::function<void()> on_gap;
};

// The internal interface of Async. The async() of every node and client is a HookedAsync.
// Thread-safe.
class HookedAsync : public Async {
 public:
  virtual ~HookedAsync() = default;

  Ack Resolve(Ack ack, Ack of_call = internal::kOfferedAck) const {
    return internal::Resolve(ack, default_ack_, of_call);
  }
  const absl::Duration& default_timeout() const { return default_timeout_; }

  // The entry point of all asynchronous commands. Makes one attempt, and ignores command.wait.
  AsyncOperation Execute(internal::Command command, Done<internal::Outcome> done,
                         AckDelivery delivery) {
    command.ack = Resolve(command.ack);
    return Begin(command, std::move(done), delivery);
  }
  // Like Execute, but waits and retries for as long as command.wait allows.
  AsyncOperation Call(const internal::Command& command, Done<internal::Outcome> done);

  // These begin the calls Update and Read.
  virtual AsyncOperation BeginUpdate(Items<KeyName> keys, Body body, const TransactOptions& options,
                                     Done<Receipt> done) = 0;
  virtual AsyncOperation BeginRead(const Freshness& freshness, std::function<void()> read,
                                   Duration timeout, Done<ReadPoint> done) = 0;
  // Begins Async::Subscribe. On a node, it first catches up with the master, and then calls `subscribe`.
  virtual AsyncOperation BeginSubscribe(SubscribeRequest request, Done<Subscription> done);

  // Executes a kAwait or kPause step. `done` gets kUnavailable if no node was reachable before the
  // wait ended.
  virtual AsyncOperation Await(const CallStep& step, Done<bool> done, AckDelivery delivery) = 0;
  // Admits one asynchronous operation, and returns a function that completes it. That function may
  // be called from any thread, and schedules `done` on the callback thread. Returns the errors of
  // AsyncOperation::status.
  using Answer = std::function<void(absl::Status)>;
  virtual absl::StatusOr<Answer> Accept(absl::AnyInvocable<void(absl::Status)> done) = 0;
  // The state of the store's caches.
  virtual std::shared_ptr<CacheService> caches() const = 0;
  // Returns the node's name. Empty for a client or a private store.
  virtual std::string name() const { return {}; }
  virtual bool is_cache_node() const { return false; }

  // Runs `machine` to its end, without the callback thread. `cancel` ends it with kCancelled.
  void Run(StepMachine& machine, const std::stop_token& cancel);
  // Starts `machine` and returns at once. If the call is accepted, `ended` later runs on the
  // callback thread.
  AsyncOperation Start(std::shared_ptr<StepMachine> machine, absl::AnyInvocable<void()> ended);
  // Executes `command`, and blocks until it completes. Once `cancel` is requested, the call waits
  // only briefly, but the command stays in flight.
  absl::StatusOr<internal::Outcome> Finish(const internal::Command& command,
                                           const std::stop_token& cancel);

  // A stop is requested when the store closes, before the listeners of Store::OnClose are called.
  std::stop_source closing;
  // The store sets this function before its first call. Only on a client does the function block.
  // `has_caught_up` is true if the node has just received all that the master had.
  std::function<absl::StatusOr<Subscription>(SubscribeRequest, bool has_caught_up)> subscribe;

 protected:
  HookedAsync(Ack default_ack, absl::Duration default_timeout)
      : default_ack_(default_ack), default_timeout_(default_timeout) {}

 private:
  virtual AsyncOperation Begin(const internal::Command& command, Done<internal::Outcome> done,
                               AckDelivery delivery) = 0;

  const Ack default_ack_;
  const absl::Duration default_timeout_;
};

inline HookedAsync& Hooks(Async& async) { return static_cast<HookedAsync&>(async); }

}  // namespace vigil

#endif  // VIGIL_INTERNAL_STEPS_H_
