// MasterHealth: decides whether the group's master is down, both in this sentinel's opinion
// (subjectively) and in the opinion of enough sentinels (objectively).
//
// The master is absent when the group has no standing master, that is, no reachable master of the
// current epoch (topology.h). An absent master counts as down:
//
//   - At once, if the last master is subjectively down. But if its process has died with
//     records on its disk that no replica has, it gets down_after to return.
//   - As soon as every member has answered since the absence began or is down, provided that
//     no member was fenced for an epoch that has had no master yet. Then no failover can be in
//     progress: the master restarted as a replica, its disk failed, or the group is new.
//   - After down_after otherwise. A leader has fenced the members and may be about to promote
//     one. If that leader has died, another sentinel has to begin a failover.
//
// The master stays down until the group has a standing master again.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SENTINEL_DETECTION_MASTER_HEALTH_H_
#define VIGIL_SENTINEL_DETECTION_MASTER_HEALTH_H_

#include <optional>
#include <string>

#include "engine/concurrency/clock.h"
#include "sentinel/detection/topology.h"
#include "sentinel/protocol/options.h"

namespace vigil::sentinel {

class MasterHealth {
 public:
  explicit MasterHealth(const Options& options) : options_(options) {}
  void SetOptions(const Options& options) { options_ = options; }

  // Evaluates the master again. `trusted` is false after a stall of this process (TILT), and then
  // the master never counts as down. `ousted` is true if an operator wants the last master
  // replaced.
  void Update(const Topology& topology, bool trusted, MonoTime now, bool ousted = false);

  bool down() const { return !why_.empty(); }
  bool odown() const { return odown_; }
  // True while the failover is delayed, so that a dead master can return with its unreplicated
  // records.
  bool awaits_return() const { return awaits_return_; }
  // How many sentinels see the master down, this one included.
  int agreeing() const { return agreeing_; }
  // Why the master is down, in words; empty if it is not.
  const std::string& why() const { return why_; }
  Opinion opinion(const Topology& topology) const {
    return {down(), topology.newest_epoch(), topology.newest_master()};
  }
  MonoTime deadline() const { return deadline_; }

 private:
  std::string WhyDown(const Topology& topology, MonoTime now);
  int CountAgreeing(const Topology& topology, MonoTime now);

  Options options_;
  Epoch about_;  // The epoch that is evaluated: the newest one that had a master.
  std::optional<MonoTime> absent_since_;
  bool odown_ = false;
  bool awaits_return_ = false;
  int agreeing_ = 0;
  std::string why_;
  MonoTime deadline_ = MonoTime::InfiniteFuture();
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_DETECTION_MASTER_HEALTH_H_
