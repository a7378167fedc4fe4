// TestClock: the clocks of one node of a testing::Group. Every thread of a node reads them all
// the time, so the node stands still while they do not answer.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_TESTING_TEST_CLOCK_H_
#define VIGIL_TESTING_TEST_CLOCK_H_

#include <atomic>
#include <cstdint>

#include "engine/base/clock.h"

namespace vigil {

class TestClock final : public Clock {
 public:
  MonoTime Mono() const override {
    paused_.wait(true);
    return SystemClock().Mono();
  }
  WallTime Wall() const override {
    paused_.wait(true);
    return {SystemClock().Wall().ms + ahead_ms_};
  }

  void SetPaused(bool paused) {
    paused_ = paused;
    paused_.notify_all();
  }
  void Move(absl::Duration by) { ahead_ms_ += absl::ToInt64Milliseconds(by); }

 private:
  std::atomic<int> paused_{false};
  std::atomic<int64_t> ahead_ms_{0};
};

}  // namespace vigil

#endif  // VIGIL_TESTING_TEST_CLOCK_H_
