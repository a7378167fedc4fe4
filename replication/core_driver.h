// CoreDriver: owns the replication core, and takes it through one step after
// the other:
//
//   event ─▶ core.Step ─▶ ExecuteActions ─▶ StatusPublisher
//               ▲              │
//               └── outcomes ──┘
//
// Thread-compatible. It has no thread: CoreLoop calls it in the product, the
// scheduler in the simulation.
// Lifetime: what `ports` refers to must outlive it.
#ifndef VIGIL_REPLICATION_CORE_DRIVER_H_
#define VIGIL_REPLICATION_CORE_DRIVER_H_

#include <cstdint>

#include "engine/concurrency/clock.h"
#include "engine/engine.h"
#include "replication/action_executor.h"
#include "replication/core/replication_core.h"
#include "replication/dropped/dropped_files.h"
#include "replication/protocol/options.h"
#include "replication/status_publisher.h"
#include "replication/watchdog.h"

namespace vigil::replication {

// The event for a message, with what the core must know of the log to handle
// it. Thread-safe: it may read the disk, which should not delay the core.
MessageReceived ToEvent(LinkId link, Message message, const engine::Engine& engine,
                        const StatusSnapshot& snapshot);

class CoreDriver {
 public:
  // `state`, `nonce`, `seed`: as for ReplicationCore.
  CoreDriver(const Options& options, MemberState state, uint64_t nonce, uint64_t seed,
             DroppedOptions dropped, const ActionPorts& ports);

  // Tells the core how far the log has come, if that has changed.
  void ReportProgress();
  // REQUIRES: ReportProgress() was called after `event` arrived. The core then
  // knows the log at least as far as the sender of the event did; Welcome's
  // target and the handshake rely on this.
  void Process(Event event);

  const ReplicationCore& core() const { return core_; }
  DroppedFiles& dropped() { return dropped_; }
  const LogProgressed& log() const { return log_; }

 private:
  void Tick();
  void WatchDisk(MonoTime now, bool stalled);
  void ProbeFreshness(MonoTime now);
  void Step(Event event);
  void AwaitDisk(const CommitPoint& commit);

  const ActionPorts ports_;
  engine::Engine& engine_ = ports_.engine;
  StatusPublisher& publisher_ = ports_.publisher;
  ReplicationCore core_;
  DroppedFiles dropped_;
  LogRateLimiter log_limiter_;
  LogProgressed log_;  // as last reported to the core
  DiskWatchdog disk_watchdog_;
  FailoverBackOff disk_back_off_;
  bool had_room_as_master_ = false;
  bool storage_failed_ = false;  // and that was logged
  MonoTime ticked_at_;
  MonoTime probed_at_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_DRIVER_H_
