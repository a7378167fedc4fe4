// LoopHandoff: lets one thread (the holder) run an event loop, and lets a watchdog thread replace
// the holder if it blocks.
//
//   holder:   Begin ─ a task ─ End ─ Begin ─ ...
//   watchdog: TakeIfStuck ─ a pause ─ TakeIfStuck ─ ...
//
// Each task costs the holder two atomic operations and no wake-ups. Go's scheduler detects threads
// that are blocked in a system call in the same way (sysmon in runtime/proc.go).
//
// Thread-safety: thread-safe. One thread at a time is the watchdog.
#ifndef VIGIL_REPLICATION_NET_LOOP_HANDOFF_H_
#define VIGIL_REPLICATION_NET_LOOP_HANDOFF_H_

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "absl/time/time.h"

namespace vigil::replication {

class LoopHandoff {
 public:
  static constexpr absl::Duration kPauseMin = absl::Milliseconds(10);
  static constexpr absl::Duration kPauseMax = absl::Milliseconds(320);

  // Called by the holder before a task. Returns the task's number, for End().
  uint64_t Begin() { return ++state_; }

  // Called by the holder after a task. Returns false if another thread has become the holder
  // meanwhile.
  bool End(uint64_t work) { return state_.compare_exchange_strong(work, work + 1); }

  // Makes the caller the holder and returns true if the same task is running as at the previous
  // call. `seen` carries the observed state from one call to the next.
  bool TakeIfStuck(uint64_t& seen) {
    const uint64_t now = state_;
    const bool stuck = IsWorking(now) && now == seen;
    seen = now;
    return stuck && End(now);
  }

  bool HasWorkedSince(uint64_t seen) const { return state_ != seen; }

  // Returns the watchdog's next pause, given the states that it saw before and after the last
  // `pause`. On an idle node a check costs about as much as a task, so the watchdog aims for one
  // check per several tasks. An infinite result means to sleep until the next task begins.
  static absl::Duration NextPause(absl::Duration pause, uint64_t before, uint64_t seen) {
    constexpr uint64_t kTasksPerCheck = 8;
    if (IsWorking(seen)) return kPauseMin;
    if (seen == before && pause >= kPauseMax) return absl::InfiniteDuration();
    const bool many = (seen - before) / 2 > kTasksPerCheck;
    return std::clamp(many ? pause / 2 : pause * 2, kPauseMin, kPauseMax);
  }

 private:
  static bool IsWorking(uint64_t state) { return state % 2 == 1; }

  std::atomic<uint64_t> state_{0};  // Odd while the holder is running a task.
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_LOOP_HANDOFF_H_
