// Calls of several steps, such as a pop that waits. A pure StepMachine decides what comes next,
// and HookedAsync carries it out: on the caller's thread, or on the callback thread.
//
//   Start ─▶ CallStep ─┬─ kExecute ──────▶ OnOutcome ─┬─▶ the next CallStep
//                  ├─ kAwait, kPause ─▶ OnWaited ──┘
//                  └─ kEnd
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

// kInline: `done` runs on any thread, perhaps under locks. It must only signal.
enum class AckDelivery { kPosted, kInline };

struct CallStep {
  enum Kind {
    kEnd,
    kExecute,
    kAwait,  // until `command` would have a result; it is not executed
    kPause,
  };
  Kind kind = kEnd;
  SharedCommand command = nullptr;
  MonoTime until = {};
  MonoTime since = {};  // the call began; this decides its place among those who wait
  bool cancellable = true;
  // It is sent first, and nobody waits for it. It takes back what an earlier step may have done.
  SharedCommand undo = nullptr;
};

// It keeps its own result.
class StepMachine {
 public:
  virtual ~StepMachine() = default;
  virtual CallStep Start(MonoTime now) = 0;
  virtual CallStep OnOutcome(absl::StatusOr<internal::Outcome> outcome, MonoTime now) = 0;
  // `ready` is false if the time of a kAwait is up.
  virtual CallStep OnWaited(bool ready, MonoTime now) = 0;
  // Instead of the step that it has asked for, or of the end of a wait. Returns a kEnd.
  virtual CallStep Abort(absl::Status why) = 0;
};

// Cancellable: the interface through which an AsyncOperation is cancelled, by
// its number. Thread-safe.
class Cancellable {
 public:
  virtual ~Cancellable() = default;
  // Does nothing if the operation has ended already.
  virtual void Cancel(uint64_t number) = 0;
  // Whether this is a copy in a forked child, which must not take its locks.
  bool forked() const { return origin_.forked(); }

 private:
  const ForkDetector origin_;
};

// An asynchronous call that is refused, or has its answer already; and one that `waits` cancels.
inline AsyncOperation OperationOf(absl::Status status) {
  return internal::Access::Operation(std::move(status));
}
inline AsyncOperation OperationOf(std::weak_ptr<Cancellable> waits, uint64_t number) {
  return internal::Access::Operation(std::move(waits), number);
}

// The async() of every node and client is one. Thread-safe.
class HookedAsync : public Async {
 public:
  virtual ~HookedAsync() = default;

  Ack Resolve(Ack ack) const { return internal::Resolve(ack, default_ack_); }

  // The entry point of all asynchronous commands: one attempt, whatever command.wait says.
  AsyncOperation Execute(internal::Command command, Done<internal::Outcome> done,
                         AckDelivery delivery) {
    command.ack = Resolve(command.ack);
    return Begin(command, std::move(done), delivery);
  }
  // As many attempts as command.wait asks for.
  AsyncOperation Call(const internal::Command& command, Done<internal::Outcome> done);

  // These begin the calls Update and Read.
  virtual AsyncOperation BeginUpdate(Items<KeyName> keys, Body body, const TransactOptions& options,
                                     Done<Receipt> done) = 0;
  virtual AsyncOperation BeginRead(const Freshness& freshness, std::function<void()> read,
                                   Duration timeout, Done<ReadPoint> done) = 0;

  // For a kAwait or a kPause. kUnavailable: no node could be asked until the end.
  AsyncOperation Await(CallStep step, Done<bool> done, AckDelivery delivery);
  // Takes a permit for an operation that is answered by a call of the result, from any thread.
  // That call has `done` run on the callback thread. Errors: those of AsyncOperation::status.
  using Answer = std::function<void(absl::Status)>;
  virtual absl::StatusOr<Answer> Accept(absl::AnyInvocable<void(absl::Status)> done) = 0;
  // The state of the store's caches.
  virtual std::shared_ptr<CacheService> caches() const = 0;
  // Of the node; empty: it has none.
  virtual std::string name() const { return {}; }

  // Runs `machine` to its end, without the callback thread. `cancel` ends it with kCancelled.
  void Run(StepMachine& machine, const std::stop_token& cancel);
  // Likewise, but returns at once. If the call is accepted, `ended` runs on the callback thread.
  AsyncOperation Start(std::shared_ptr<StepMachine> machine, absl::AnyInvocable<void()> ended);
  // Executes `command`, and blocks. After `cancel` it waits only for a moment, but the
  // command stays under way.
  absl::StatusOr<internal::Outcome> Finish(const internal::Command& command,
                                           const std::stop_token& cancel);

  // Stopped before the listeners of Store::OnClose are called.
  std::stop_source closing;

 protected:
  explicit HookedAsync(Ack default_ack) : default_ack_(default_ack) {}

 private:
  virtual AsyncOperation Begin(const internal::Command& command, Done<internal::Outcome> done,
                               AckDelivery delivery) = 0;
  virtual AsyncOperation BeginAwait(const CallStep& step, Done<bool> done,
                                    AckDelivery delivery) = 0;

  const Ack default_ack_;
};

inline HookedAsync& Hooks(Async& async) { return static_cast<HookedAsync&>(async); }

}  // namespace vigil

#endif  // VIGIL_INTERNAL_STEPS_H_
