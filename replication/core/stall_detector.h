// StallDetector: notices a master that cannot commit, although it answers every ping.
//
// Pings are small, and records are not. If a network drops large packets, the sentinels see a
// healthy master, while each stream stops at its first large message. The replica then finds the
// master silent, and dials again without having received a record.
//
//   working ── records wait, and the commit ──▶ stalled ── the streams of a majority ──▶ resigns
//              index does not move                         of other members keep failing
//
// A stalled master only reports that. A master that resigns also calls itself unhealthy, so that
// the other members elect one of themselves. The master goes on until it is fenced. It returns to
// working as soon as the streams deliver again.
//
// A large record gets more time, and its parts keep the stream alive. Replicas that are down, that
// have slow disks, or that are receiving a full sync can stall a master, but it does not resign: a
// failover would not help them.
//
// Pure. Thread-compatible.
#ifndef VIGIL_REPLICATION_CORE_STALL_DETECTOR_H_
#define VIGIL_REPLICATION_CORE_STALL_DETECTOR_H_

#include <cstdint>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "replication/core/master_core.h"
#include "replication/protocol/action.h"
#include "replication/protocol/options.h"

namespace vigil::replication {

// Far less than a network carries and a busy replica applies. It bounds the time for a large record.
inline constexpr uint64_t kReplicatedBytesPerSecondMin = 1 << 20;

// FailoverBackOff: the patience of a master: how long it may fail to do its work before it asks
// to be replaced.
//
// If all members have the same fault, no failover helps. So the time doubles whenever this node
// has asked, and failovers become ever rarer. After a calm period it is the shortest again.
//
// Pure. Thread-compatible.
class FailoverBackOff {
 public:
  // The time before any doubling. A healthy disk or network has shorter stalls.
  static absl::Duration ShortestPatience(const Options& options);

  // Call it regularly. `asks`: this node asks to be replaced.
  void Update(bool asks, const Options& options, MonoTime now);
  absl::Duration Patience(const Options& options) const {
    return factor_ * ShortestPatience(options);
  }

 private:
  int64_t factor_ = 1;
  bool asks_ = false;
  MonoTime asked_at_;
};

class StallDetector {
 public:
  // Call it at each tick. `master` is null on a replica.
  // `may_resign`: the group is strict. In the available mode the witnesses choose the master, and
  // clients that reach it must not lose their writes because its replicas do not.
  void Update(const MasterCore* master, const LogProgressed& log, bool may_resign,
              const Options& options, MonoTime now);
  // This process has stood still: the wait so far means nothing.
  void Restart(MonoTime now) { committed_at_ = now; }

  bool stalled() const { return stalled_; }
  bool resigns() const { return resigns_; }

 private:
  uint64_t commit_ = 0;
  MonoTime committed_at_;       // when the commit index last moved, or nothing waited
  uint64_t waiting_bytes_ = 0;  // at the beginning of the wait
  bool stalled_ = false;
  bool resigns_ = false;
  FailoverBackOff back_off_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_STALL_DETECTOR_H_
