// StallDetector: notices a master that cannot commit, although it answers every ping.
//
// Pings are small, but records can be large. If a network drops large packets, the sentinels see a
// healthy master, while each stream stops at its first large message. The replica then times out,
// and dials again without having received a record.
//
//   working ── records wait, and the commit ──▶ stalled ── the streams of a majority ──▶ resigns
//              index does not move                         of other members keep failing
//
// A stalled master only reports the stall. A master that resigns also reports itself as unhealthy,
// so that the other members elect a new master. It continues as master until it is fenced, and
// returns to the working state as soon as the streams deliver again.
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

// A throughput far below that of any network or busy replica. The extra time allowed for a large
// record is computed from it.
inline constexpr uint64_t kReplicatedBytesPerSecondMin = 1 << 20;

// FailoverBackOff: computes a master's "patience", which is how long the master may fail to make
// progress before it asks to be replaced.
//
// If all members have the same fault, no failover helps. So the patience doubles each time that
// this node asks to be replaced, and failovers become ever rarer. It is reset after a period
// without such requests.
//
// Pure. Thread-compatible.
class FailoverBackOff {
 public:
  // Returns the patience before any doubling. It is longer than the stalls of a healthy disk or
  // network.
  static absl::Duration ShortestPatience(const Options& options);

  // Call this regularly. `asks` is true while this node asks to be replaced.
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
  // Call this at each tick. `master` is null on a replica. `may_resign` is true only in
  // Mode::kStrict. In Mode::kAvailable the witnesses choose the master, and a master stays in place
  // even if no replica can reach it, because a failover would lose the writes of its clients.
  void Update(const MasterCore* master, const LogProgressed& log, bool may_resign,
              const Options& options, MonoTime now);
  // Restarts the timeout, for example after this process was paused.
  void Restart(MonoTime now) { committed_at_ = now; }

  bool stalled() const { return stalled_; }
  bool resigns() const { return resigns_; }

 private:
  uint64_t commit_ = 0;
  MonoTime committed_at_;       // When the commit index last moved or was at the end of the log.
  uint64_t waiting_bytes_ = 0;  // The uncommitted bytes at the time when the commit became overdue.
  bool stalled_ = false;
  bool resigns_ = false;
  FailoverBackOff back_off_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_CORE_STALL_DETECTOR_H_
