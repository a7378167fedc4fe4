// LoopHandoff: lets one thread at a time work, and another one take over when
// that one is held up.
//
//   holder:   Begin ─ a piece of work ─ End ─ Begin ─ ...
//   watchdog: TakeIfStuck ─ a pause ─ TakeIfStuck ─ ...
//
// The holder pays two atomic operations for a piece of work, and wakes nobody.
// (Go's scheduler finds threads that are blocked in a system call in the same
// way: sysmon in runtime/proc.go.)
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

  // The holder begins a piece of work. Returns the number of that piece.
  uint64_t Begin() { return ++state_; }

  // The work is done. False: another thread has taken over meanwhile.
  bool End(uint64_t work) { return state_.compare_exchange_strong(work, work + 1); }

  // Takes over if the holder is still busy with the piece of work of which
  // the last call left the number in `seen`.
  bool TakeIfStuck(uint64_t& seen) {
    const uint64_t now = state_;
    const bool stuck = IsWorking(now) && now == seen;
    seen = now;
    return stuck && End(now);
  }

  bool HasWorkedSince(uint64_t seen) const { return state_ != seen; }

  // The watchdog's next pause, from what it has seen before and after `pause`.
  // A look costs an idle node about as much as a piece of work, so it looks once
  // for several of them. Infinite: until the holder begins the next one.
  static absl::Duration NextPause(absl::Duration pause, uint64_t before, uint64_t seen) {
    constexpr uint64_t kPiecesPerLook = 8;
    if (IsWorking(seen)) return kPauseMin;
    if (seen == before && pause >= kPauseMax) return absl::InfiniteDuration();
    const bool many = (seen - before) / 2 > kPiecesPerLook;
    return std::clamp(many ? pause / 2 : pause * 2, kPauseMin, kPauseMax);
  }

 private:
  static bool IsWorking(uint64_t state) { return state % 2 == 1; }

  std::atomic<uint64_t> state_{0};  // odd: the holder is working
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_LOOP_HANDOFF_H_
