// TurnWaiter: tells a waiting call (wait_loop.h) when another attempt is worthwhile.
//
// A wait stands in the engine's queues (wait_queues.h). When it is woken, its rule is
// tried in a dry run on this node's data, without effect. So a replica asks its master, and a client
// its node, only if there is something to get. Once told, a pop keeps its place until the
// key changes, or the whole queue would be sent after one element.
//
// The waiters for a lock are served in the master's order, which need not be that of their queue
// here. So the first of the queue asks whose turn it is, and wakes that one (Rule::kTakesTurns).
//
// Thread-safety: thread-safe. It borrows the thread of the AckWaiter, which, unlike the
// callback thread, never waits for the application.
// Lifetime: the arguments of the constructor must live until Stop() has returned. Cancel()
// may be called even later.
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
  // True: try again. False: the time is up. It must not block.
  using Done = std::function<void(absl::StatusOr<bool>)>;

  TurnWaiter(engine::Engine& engine, AckWaiter& thread, const Clock& clock)
      : engine_(engine), thread_(thread), clock_(clock) {}

  // Calls `done` exactly once, perhaps before it returns. Returns the number for Cancel().
  // REQUIRES: the command is a kRule; the caller bounds the number of waits.
  uint64_t Begin(const Command& command, const WaitStep& step, Done done);
  absl::StatusOr<bool> Await(const Command& command, const WaitStep& step);

  // These two answer kCancelled; Stop() also to all later waits.
  void Cancel(uint64_t number) override;
  void Stop();

  // For the thread: serves the waits that are due, and returns when the next one is.
  MonoTime Run();

 private:
  struct Wait {
    // Under run_mu_.
    std::shared_ptr<const Command> command;
    WaitStep step;
    Done done;  // empty: it was told, and only keeps its place
    std::optional<engine::KeyWaiters::Ticket> ticket = {};
    std::string turn = {};  // its name in `turns_`; empty: its rule takes no turns
    // Under mu_.
    MonoTime due = MonoTime::InfiniteFuture();
    bool cancelled = false;
  };

  void Serve(uint64_t number);
  bool Advance(uint64_t number, Wait& wait, bool cancelled);
  absl::Status Join(uint64_t number, Wait& wait);
  bool WouldAnswer(const Command& command) const;
  void WakeWhoseTurnItIs(const Command& command);
  absl::StatusOr<Outcome> DryRun(const Command& command) const;
  // No later than `due`.
  void Schedule(uint64_t number, MonoTime due) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Wake(uint64_t number) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  engine::Engine& engine_;
  AckWaiter& thread_;
  const Clock& clock_;

  Mutex run_mu_;                                         // taken before the engine's locks
  Mutex mu_;                                             // taken after them
  std::map<uint64_t, Wait> waits_ ABSL_GUARDED_BY(mu_);  // only Run() erases
  std::set<std::pair<MonoTime, uint64_t>> schedule_ ABSL_GUARDED_BY(mu_);
  std::set<std::pair<std::string, uint64_t>> turns_ ABSL_GUARDED_BY(mu_);
  uint64_t numbers_ ABSL_GUARDED_BY(mu_) = 0;
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WRITE_TURN_WAITER_H_
