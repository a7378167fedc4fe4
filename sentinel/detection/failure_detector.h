// FailureDetector: decides whether one peer is subjectively down.
//
// A peer is down if it has given no valid answer for down_after. With fast_fail, a peer that has
// answered before is also down after two refused connections in a row. The second refused ping must
// have been sent after the first refusal was known, because one broken connection refuses every
// ping in flight on it.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_SENTINEL_DETECTION_FAILURE_DETECTOR_H_
#define VIGIL_SENTINEL_DETECTION_FAILURE_DETECTOR_H_

#include <algorithm>
#include <cstdint>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"

namespace vigil::sentinel {

class FailureDetector {
 public:
  FailureDetector(absl::Duration down_after, bool fast_fail, MonoTime now)
      : down_after_(down_after), fast_fail_(fast_fail), quiet_since_(now) {}

  void Answered(MonoTime now) {
    heard_ = true;
    refusals_ = 0;
    quiet_since_ = now;
    deadline_ = now + down_after_;
  }

  // Records that the connection for ping number `round` was refused. `newest` is the number of the
  // newest ping sent so far.
  void Refused(uint64_t round, uint64_t newest) {
    if (round <= refused_until_) return;
    ++refusals_;
    refused_until_ = newest;
  }

  // Records that a ping failed without being refused, which resets the count of consecutive
  // refusals.
  void Failed() { refusals_ = 0; }

  // Gives the peer a full down_after from `now`. Called after this process has stalled, and when
  // the peer has been promoted.
  // REQUIRES: the peer is not down (only an answer ends that).
  void Restart(MonoTime now) {
    refusals_ = 0;
    quiet_since_ = now;
    deadline_ = now + down_after_;
  }

  // Lets the time-out begin no earlier than `from`, because the peer has not been pinged and so owes no
  // answer.
  // REQUIRES: the peer is not down.
  void ExtendDeadline(MonoTime from) { deadline_ = std::max(deadline_, from + down_after_); }

  // Changes the time-out. A peer that is up gets the whole new time-out from `now`, because it may
  // have been pinged less often so far. A peer that is down stays down until it answers.
  void SetDownAfter(absl::Duration down_after, MonoTime now) {
    if (down_after == down_after_) return;
    down_after_ = down_after;
    if (now < deadline_) deadline_ = now + down_after;
  }

  bool Down(MonoTime now) const { return refused_twice() || now >= deadline(); }

  bool refused_once() const { return refusals_ == 1; }
  bool refused_twice() const { return fast_fail_ && heard_ && refusals_ >= 2; }
  bool heard() const { return heard_; }
  MonoTime quiet_since() const { return quiet_since_; }
  // Returns the time at which the peer will count as down unless it answers.
  MonoTime deadline() const { return deadline_; }

 private:
  absl::Duration down_after_;
  bool fast_fail_;
  MonoTime quiet_since_;
  MonoTime deadline_ = quiet_since_ + down_after_;
  bool heard_ = false;
  int refusals_ = 0;
  // Pings up to this number were in flight when the last refusal was counted. If they are refused
  // too, that does not count as another refusal.
  uint64_t refused_until_ = 0;
};

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_DETECTION_FAILURE_DETECTOR_H_
