// CoreLoop: decides which thread runs the core. One thread at a time has the
// turn, and takes events from the inbox to the CoreDriver.
//
// The thread of a link that receives a message takes the turn itself, if it is
// free, because waking another thread would take longer than most messages do.
// The loop's own thread does the rest, and makes the ticks.
//
// That thread also follows the log, for the core and for all replicas. To wake
// it for each record would cost a writer more than the write. So it takes a turn
// once in kPace while records keep coming:
//
//   asleep ── a record, a commit, or a caller who waits ──▶ keeps the pace
//      ▲                                                         │
//      └──────────────────── no record for kPace ────────────────┘
//
// If there is no replica, and nobody watches the commits, records do not wake it.
//
// An allocation that fails in a step may leave the core half changed, so the node fails then.
//
// Thread-safe. The arguments of the constructor must outlive it.
#ifndef VIGIL_REPLICATION_CORE_LOOP_H_
#define VIGIL_REPLICATION_CORE_LOOP_H_

#include <atomic>
#include <cstdint>
#include <functional>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/thread.h"
#include "engine/engine.h"
#include "replication/core_driver.h"
#include "replication/inbox.h"
#include "replication/stream/link_table.h"
#include "replication/watchdog.h"

namespace vigil::replication {

class CoreLoop {
 public:
  // The thread sleeps on engine.progress(), so that progress on disk and a new
  // event wake it alike. REQUIRES: `inbox` notifies that signal.
  CoreLoop(engine::Engine& engine, const Clock& clock, Inbox& inbox, CoreDriver& driver,
           LinkTable& links)
      : engine_(engine), clock_(clock), inbox_(inbox), driver_(driver), links_(links) {}

  // The arguments are those of Replicator::Start.
  void Start(std::function<void()> on_tick, std::function<bool()> is_watched);
  // Closes the inbox, and returns when no thread runs the core or ever will.
  void Stop();
  // For a network thread that has put a message into the inbox.
  void TakeTurn();

  // Beats with each tick that reaches the core.
  Watchdog& watchdog() const { return watchdog_; }

 private:
  // What the loop's own thread must know of the core between two turns.
  struct Glimpse {
    absl::Duration tick;
    absl::Duration heartbeat;
    bool is_master = false;
    LogProgressed log;
  };

  void Run(const std::function<void()>& on_tick);
  Glimpse RunTurn(bool ticks, MonoTime until);
  MonoTime FollowLog(const Glimpse& core);
  bool ProcessNext() ABSL_EXCLUSIVE_LOCKS_REQUIRED(turn_);

  engine::Engine& engine_;
  const Clock& clock_;
  Inbox& inbox_;
  // Guards driver_, and links_ except for its thread-safe methods. It is held
  // during disk writes, so only the loop's own thread may wait for it.
  Mutex turn_;
  CoreDriver& driver_;
  LinkTable& links_;
  std::function<bool()> is_watched_;
  // Of the loop's own thread: engine.appended() when it last followed the log,
  // and the earliest time to do that again.
  uint64_t appended_ = 0;
  MonoTime pace_at_;
  std::atomic<bool> stopped_{false};
  mutable Watchdog watchdog_;
  Thread thread_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_LOOP_H_
