// CoreDriver: owns the replication core, and runs it one event at a time:
//
//   event ─▶ core.Step ─▶ ExecuteActions ─▶ StatusPublisher
//               ▲              │
//               └── outcomes ──┘
//
// Thread-compatible. CoreDriver has no thread. It is called by CoreLoop in production, and by the
// scheduler in the simulation.
// Lifetime: the objects that `ports` refers to must outlive the driver.
#ifndef VIGIL_REPLICATION_CORE_DRIVER_H_
#define VIGIL_REPLICATION_CORE_DRIVER_H_

#include <cstdint>
#include <utility>

#include "engine/concurrency/clock.h"
#include "engine/engine.h"
#include "replication/action_executor.h"
#include "replication/core/replication_core.h"
#include "replication/dropped/dropped_files.h"
#include "replication/protocol/options.h"
#include "replication/status_publisher.h"
#include "replication/watchdog.h"

namespace vigil::replication {

// Wraps a message in an event, and adds the facts about the log that the core needs to handle it.
// This function may read the disk. It is thread-safe, so that it can run without delaying the core.
MessageReceived ToEvent(LinkId link, Message message, const engine::Engine& engine,
                        const StatusSnapshot& snapshot);

class CoreDriver {
 public:
  // `state`, `nonce` and `seed` are passed to ReplicationCore.
  CoreDriver(const Options& options, MemberState state, uint64_t nonce, uint64_t seed,
             DroppedOptions dropped, const ActionPorts& ports);

  // Reports the log's progress to the core, if it has changed.
  void ReportProgress();
  // Runs the core on `event`, and executes the resulting actions.
  // REQUIRES: ReportProgress() was called after `event` arrived. The core's view of the log is then
  // at least as recent as the sender's. Welcome::target and the handshake rely on this.
  void Process(Event event);

  const ReplicationCore& core() const { return core_; }
  DroppedFiles& dropped() { return dropped_; }
  const LogProgressed& log() const { return log_; }

 private:
  void Tick();
  void WatchDisk(MonoTime now, bool stalled);
  void ProbeFreshness(MonoTime now);
  void Step(Event event) { Step(std::move(event), ports_.clock.Mono()); }
  void Step(Event event, MonoTime now);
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
  bool storage_failed_ = false;  // True once a storage failure has been logged.
  MonoTime ticked_at_;
  MonoTime probed_at_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_DRIVER_H_
