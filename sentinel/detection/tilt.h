// Tilt: notices that this sentinel itself stalled (a stopped process, a frozen machine, a slow
// disk). Its time-outs then measured its own sleep, not the silence of its peers.
//
// From then on the sentinel suspects nobody until every peer but the read replicas has answered or
// failed a ping that was sent since, or down_after has passed. Redis suspects nobody for 30 s
// instead.
//
//   now ............ armed ......|threshold|......... woken: TILT
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SENTINEL_DETECTION_TILT_H_
#define VIGIL_SENTINEL_DETECTION_TILT_H_

#include <algorithm>
#include <cstdint>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "sentinel/detection/topology.h"

namespace vigil::sentinel {

class Tilt {
 public:
  // `options` must outlive this object.
  explicit Tilt(const Options& options) : options_(options) {}

  // Records that the sentinel should next run by `wake`. Stall() measures the delay from that time.
  void Arm(MonoTime wake) { armed_ = wake; }

  // Returns how late the step at `now` is, or zero if it is not late enough to count as a stall.
  absl::Duration Stall(MonoTime now) const {
    if (armed_ == MonoTime::InfiniteFuture()) return absl::ZeroDuration();
    const absl::Duration late = now - armed_;
    return late > options_.tilt_threshold() ? late : absl::ZeroDuration();
  }

  // Enters TILT. `newest_ping` is the number of the last ping sent before the stall was noticed.
  void Begin(uint64_t newest_ping, MonoTime now) {
    active_ = true;
    since_ = now;
    newest_ping_ = newest_ping;
  }

  // Ends TILT if the peers have been heard from, or down_after has passed. Returns true if it did.
  bool TryEnd(const Topology& topology, MonoTime now) {
    if (!active_) return false;
    const bool settled = std::ranges::all_of(topology.instances(), [&](const Instance& instance) {
      return instance.own || instance.ping.settled > newest_ping_ || topology.IsReader(instance);
    });
    if (!settled && now < since_ + options_.down_after) return false;
    active_ = false;
    return true;
  }

  bool active() const { return active_; }
  MonoTime deadline() const {
    return active_ ? since_ + options_.down_after : MonoTime::InfiniteFuture();
  }

 private:
  const Options& options_;
  MonoTime armed_ = MonoTime::InfiniteFuture();
  bool active_ = false;
  MonoTime since_;
  uint64_t newest_ping_ = 0;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_DETECTION_TILT_H_
