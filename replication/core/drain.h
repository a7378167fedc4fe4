// Drain: prepares a master for a handover in which no write is lost or fails. Redis' FAILOVER
// pauses its clients in the same way.
//
//   none ─ Begin ─▶ catching up ─────────────▶ paused ─────────────▶ drained
//    ▲              takes writes   the log as  takes no   the whole
//    └──── Cancel, in any state    of Begin    writes     log is
//                                  is replicated          replicated
//
// Catching up first keeps the pause short. The log counts as replicated when it is committed and
// the successor has it. Drain also waits briefly for all reachable members to receive and sync the
// log, so that every pending write reaches its requested Ack level.
//
// During the pause the engine rejects writes, as on a replica. They then wait in the forwarder
// until the successor is master or the drain is cancelled.
//
// Pure. Thread-compatible.
#ifndef VIGIL_REPLICATION_CORE_DRAIN_H_
#define VIGIL_REPLICATION_CORE_DRAIN_H_

#include <cstdint>
#include <optional>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "replication/core/master_core.h"
#include "replication/protocol/action.h"

namespace vigil::replication {

class Drain {
 public:
  // How long each of the two phases waits for a slow member. This is well below the default timeout
  // of a write.
  static constexpr absl::Duration kStragglerGrace = absl::Seconds(1);

  // `master` must outlive this object.
  explicit Drain(const MasterCore& master) : master_(master) {}

  void Begin(NodeId successor, Actions& actions);
  void Cancel(Actions& actions);
  void OnReplicationBegun(uint64_t last, MonoTime now, Actions& actions);
  // Moves to the next state if possible. Call this after each step of the core.
  void Advance(MonoTime now, Actions& actions);

  DrainState state() const { return state_; }
  // True while writes are paused.
  bool paused() const { return state_ >= DrainState::kPaused; }

 private:
  bool IsEverywhere(uint64_t index) const;

  const MasterCore& master_;
  DrainState state_ = DrainState::kNone;
  NodeId successor_;
  std::optional<uint64_t> awaited_;  // The index that must be replicated in the current phase.
  MonoTime grace_end_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_DRAIN_H_
