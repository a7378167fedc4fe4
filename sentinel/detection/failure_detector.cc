#include "sentinel/detection/failure_detector.h"

namespace vigil::sentinel {

void FailureDetector::Answered(MonoTime now) {
  heard_ = true;
  refusals_ = 0;
  quiet_since_ = now;
  deadline_ = now + down_after_;
}

void FailureDetector::Refused(uint64_t round, uint64_t newest) {
  if (round <= refused_until_) return;
  ++refusals_;
  refused_until_ = newest;
}

void FailureDetector::SetDownAfter(absl::Duration down_after, MonoTime now) {
  if (down_after == down_after_) return;
  down_after_ = down_after;
  if (now < deadline_) deadline_ = now + down_after;
}

void FailureDetector::Restart(MonoTime now) {
  refusals_ = 0;
  quiet_since_ = now;
  deadline_ = now + down_after_;
}

}  // namespace vigil::sentinel
