// CoreLoop: decides which thread runs the core. One thread at a time holds a lock called the
// "turn", and passes events from the inbox to the CoreDriver.
//
// A network thread that receives a message takes the turn itself if the turn is free, because
// waking another thread would take longer than handling most messages. Likewise, the engine's sync
// thread reports the end of a sync itself. The loop's own thread handles all other events, and
// generates the ticks.
//
// The loop's thread also watches the log for new records, on behalf of the core and all replicas.
// Waking it for each record would cost a writer more than the write itself. So while records keep
// coming, the thread polls once every kPace:
//
//   asleep ── a record, a commit, or a caller who waits ──▶ polls every kPace
//      ▲                                                         │
//      └──────────────────── no record for kPace ────────────────┘
//
// Records do not wake the thread if there is no replica and nobody watches the commits.
//
// If an allocation fails during a step, the core may be left inconsistent, so the node fails.
//
// Thread-safe. The arguments of the constructor must outlive the loop.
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
  // The thread sleeps on engine.progress(), so that progress on disk and a new event wake it alike.
  // REQUIRES: `inbox` notifies that signal.
  CoreLoop(engine::Engine& engine, const Clock& clock, Inbox& inbox, CoreDriver& driver,
           LinkTable& links)
      : engine_(engine), clock_(clock), inbox_(inbox), driver_(driver), links_(links) {}

  // The arguments are those of Replicator::Start.
  void Start(std::function<void()> on_tick, std::function<bool()> is_watched);
  // Closes the inbox, and returns when no thread runs the core or ever will.
  void Stop();
  // Processes queued events, unless another thread is doing so. A network thread calls this after
  // it has put a message into the inbox.
  void TakeTurn();

  // Returns the watchdog, which gets a heartbeat from each tick that reaches the core.
  Watchdog& watchdog() const { return watchdog_; }

 private:
  // A copy of the core's state that the loop's thread needs while it does not hold the turn.
  struct CoreSummary {
    absl::Duration tick;
    absl::Duration heartbeat;
    bool is_master = false;
    LogProgressed log;
  };

  void Run(const std::function<void()>& on_tick);
  CoreSummary RunTurn(bool ticks, MonoTime until);
  MonoTime FollowLog(const CoreSummary& core);
  bool ReportSync();
  bool ProcessNext() ABSL_EXCLUSIVE_LOCKS_REQUIRED(turn_);

  engine::Engine& engine_;
  const Clock& clock_;
  Inbox& inbox_;
  // Guards driver_, and links_ except for its thread-safe methods. It is held during disk writes,
  // so only the loop's own thread may wait for it.
  Mutex turn_;
  CoreDriver& driver_;
  LinkTable& links_;
  std::function<bool()> is_watched_;
  // Used only by the loop's thread: the value of engine.appended() at the last poll of the log, and
  // the earliest time for the next poll.
  uint64_t appended_ = 0;
  MonoTime pace_at_;
  std::atomic<bool> stopped_{false};
  mutable Watchdog watchdog_;
  Thread thread_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_LOOP_H_
