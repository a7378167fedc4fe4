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

#include <atomic>
#include <cstdint>

namespace vigil::replication {

class LoopHandoff {
 public:
  // The holder begins a piece of work. Returns the number of that piece.
  uint64_t Begin() { return ++state_; }

  // The work is done. False: another thread has taken over meanwhile.
  bool End(uint64_t work) {
    return state_.compare_exchange_strong(work, work + 1);
  }

  // Takes over if the holder is still busy with the piece of work of which
  // the last call left the number in `seen`.
  bool TakeIfStuck(uint64_t& seen) {
    const uint64_t now = state_;
    const bool stuck = IsWorking(now) && now == seen;
    seen = now;
    return stuck && End(now);
  }

  // What the values of `seen` say: whether the holder was working, and about how
  // many pieces it did between two calls.
  static bool IsWorking(uint64_t seen) { return seen % 2 == 1; }
  static uint64_t Pieces(uint64_t before, uint64_t seen) {
    return (seen - before) / 2;
  }

 private:
  std::atomic<uint64_t> state_{0};  // odd: the holder is working
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_LOOP_HANDOFF_H_
