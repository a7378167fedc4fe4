// Drain: brings a master to the state from which it can hand over without a loss
// and without an error (Redis: FAILOVER, which pauses its clients likewise).
//
//   none ─ Begin ─▶ catching up ─────────────▶ paused ─────────────▶ drained
//    ▲              writes go on   the log as  the gate   the whole
//    └──── Cancel, in any state    of Begin    is closed  log is
//                                  is replicated          replicated
//
// The first round keeps the pause short. A log is replicated when it is committed
// and the successor holds it. So that every write that waits gets its Ack,
// whichever that is, all members in reach should also hold it and have synced it,
// but a slow one is not waited for long.
//
// Writers find the gate closed, as on a replica, so their writes wait in the
// forwarder, for the successor or for Cancel.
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
  // How long each round waits for a slow member. Well below the default time-out
  // of a write.
  static constexpr absl::Duration kStragglerGrace = absl::Seconds(1);

  // `master` must outlive this object.
  explicit Drain(const MasterCore& master) : master_(master) {}

  void Begin(NodeId successor, Actions& actions);
  void Cancel(Actions& actions);
  void OnReplicationBegun(uint64_t last, MonoTime now, Actions& actions);
  // After each step.
  void Advance(MonoTime now, Actions& actions);

  DrainState state() const { return state_; }
  // The gate is closed.
  bool paused() const { return state_ >= DrainState::kPaused; }

 private:
  bool IsEverywhere(uint64_t index) const;

  const MasterCore& master_;
  DrainState state_ = DrainState::kNone;
  NodeId successor_;
  std::optional<uint64_t> awaited_;  // the end of the log in this round
  MonoTime grace_end_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_DRAIN_H_
