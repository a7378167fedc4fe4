// LogTracker: the engine's watermarks as last reported to the core, and whether
// a commit waits for the disk.
//
// Thread-compatible. `engine` must outlive it.
#ifndef VIGIL_REPLICATION_LOG_TRACKER_H_
#define VIGIL_REPLICATION_LOG_TRACKER_H_

#include <algorithm>
#include <cstdint>
#include <utility>

#include "engine/engine.h"
#include "replication/protocol/action.h"
#include "replication/protocol/commit_point.h"

namespace vigil::replication {

class LogTracker {
 public:
  explicit LogTracker(engine::Engine& engine) : engine_(engine) {}

  LogProgressed Read() const {
    // Read the bytes before the index, so that they include no record after it.
    // Without a disk nothing is ever synced, whatever the engine counts as such.
    LogProgressed log{.bytes = engine_.appended_bytes()};
    log.last = engine_.last_index();
    log.held = engine_.persisted_index();
    log.durable = engine_.memory_only() ? 0 : engine_.durable_index();
    log.loading = engine_.loading();
    return log;
  }

  // Makes `log` the last report. False: it has nothing new.
  bool Advance(const LogProgressed& log) {
    if (log.last == reported_.last && log.held == reported_.held &&
        log.durable == reported_.durable && log.loading == reported_.loading) {
      return false;
    }
    reported_ = log;
    return true;
  }
  const LogProgressed& reported() const { return reported_; }

  // On a master, after each step. The watermarks are read with every
  // acknowledgement anyway, so the disk wakes the event loop only if a commit
  // waits for it and for nothing else.
  void AwaitDisk(const CommitPoint& commit) {
    if (engine_.memory_only()) return;
    const bool awaited =
        commit.replicas == 0 ||
        commit.held_by[0] > std::max(commit.index, reported_.held);
    engine_.SetProgressWakeups(awaited);
    missed_wakeup_ = awaited && engine_.persisted_index() != reported_.held;
  }
  // True once if the disk had moved before AwaitDisk() armed the wake-up.
  bool TakeMissedWakeup() { return std::exchange(missed_wakeup_, false); }

 private:
  engine::Engine& engine_;
  LogProgressed reported_;
  bool missed_wakeup_ = false;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_LOG_TRACKER_H_
