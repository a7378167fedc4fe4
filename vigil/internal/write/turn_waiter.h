// TurnWaiter: notifies a waiting call, such as a blocking pop (wait_loop.h), when another attempt
// is likely to succeed.
//
// Each wait joins the engine's wait queues (wait_queues.h). When the wait is woken, its command is
// tried on this node's data in a dry run, which changes nothing. A replica or a client therefore
// sends another attempt only if there is something to get. A pop that has been notified keeps its
// place in the queue until the key changes. Otherwise one element would wake the whole queue.
//
// The waiters for a lock are served in the master's order, which may differ from the order of the
// queue on this node. The first waiter in the queue therefore looks up whose turn it is, and wakes
// that waiter (Rule::kTakesTurns).
//
// Thread-safety: thread-safe. It borrows the thread of the AckWaiter, which, unlike the callback
// thread, never waits for the application.
// Lifetime: the arguments of the constructor must live until Stop() has returned. Cancel() may be
// called even later.
#ifndef VIGIL_INTERNAL_WRITE_TURN_WAITER_H_
#define VIGIL_INTERNAL_WRITE_TURN_WAITER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/engine.h"
#include "engine/keyspace/key_waiters.h"
#include "vigil/internal/write/ack_waiter.h"
#include "vigil/internal/write/wait_loop.h"

namespace vigil {

class TurnWaiter final : public Cancellable {
 public:
  // Receives true if the caller should try again, and false if the wait timed out. Must not block.
  using Done = std::function<void(absl::StatusOr<bool>)>;

  TurnWaiter(engine::Engine& engine, AckWaiter& thread, const Clock& clock)
      : engine_(engine), thread_(thread), clock_(clock) {}

  // Begins a wait, and returns its number for Cancel(). Calls `done` exactly once, possibly before
  // Begin() returns.
  // REQUIRES: the command names an operation of the engine (Command::names_rule), and the caller
  // bounds the number of waits.
  uint64_t Begin(const Command& command, const WaitStep& step, Done done);
  absl::StatusOr<bool> Await(const Command& command, const WaitStep& step);

  // Cancel() ends one wait with kCancelled. Stop() does so for all current and future waits.
  void Cancel(uint64_t number) override;
  void Stop();

  // Serves the waits that are due, and returns the time at which the next wait is due. Called on
  // the AckWaiter's thread.
  MonoTime Run();

 private:
  struct Wait {
    // The following fields are guarded by run_mu_.
    std::shared_ptr<const Command> command;
    WaitStep step;
    // Empty once the caller was notified. The wait then only keeps its place in the queue.
    Done done;
    std::optional<engine::KeyWaiters::Ticket> ticket = {};
    // Set only for a waiter that is served in turns, as at a lock (Rule::kTakesTurns). Holds the
    // command's key and arguments, under which `turns_` finds this wait when its turn has come.
    std::string turn = {};
    // The following fields are guarded by mu_.
    MonoTime due = MonoTime::InfiniteFuture();
    bool cancelled = false;
  };

  void Serve(uint64_t number);
  bool Advance(uint64_t number, Wait& wait, bool cancelled);
  absl::Status Join(uint64_t number, Wait& wait);
  bool WouldAnswer(const Command& command) const;
  void WakeWhoseTurnItIs(const Command& command);
  absl::StatusOr<Outcome> DryRun(const Command& command) const;
  // Ensures that the wait `number` is served no later than `due`.
  void Schedule(uint64_t number, MonoTime due) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Wake(uint64_t number) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  engine::Engine& engine_;
  AckWaiter& thread_;
  const Clock& clock_;

  Mutex run_mu_;                                         // Acquired before the engine's locks.
  Mutex mu_;                                             // Acquired after the engine's locks.
  std::map<uint64_t, Wait> waits_ ABSL_GUARDED_BY(mu_);  // Only Run() erases entries.
  std::set<std::pair<MonoTime, uint64_t>> schedule_ ABSL_GUARDED_BY(mu_);
  std::set<std::pair<std::string, uint64_t>> turns_ ABSL_GUARDED_BY(mu_);
  uint64_t numbers_ ABSL_GUARDED_BY(mu_) = 0;
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_TURN_WAITER_H_
