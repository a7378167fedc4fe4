// WaitMeter: counts waits: how many threads wait now, how many waits have ended, and how long those
// took altogether.
//
//   const WaitMeter::Wait wait(meter);   // measures until the end of the scope
//
// Each wait reads the clock twice, so this is for waits that are rare and long.
//
// Thread-safety: thread-safe.
#ifndef VIGIL_ENGINE_CONCURRENCY_WAIT_METER_H_
#define VIGIL_ENGINE_CONCURRENCY_WAIT_METER_H_

#include <atomic>
#include <cstdint>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "vigil/status.h"

namespace vigil {

struct Waits {
  uint64_t now = 0;      // The number of threads that are waiting.
  uint64_t ended = 0;    // The number of completed waits.
  absl::Duration total;  // The total duration of the completed waits.

  void AddTo(BackPressureStatus& status) const {
    status.waiting_writes += now;
    status.delayed_writes += ended;
    status.delayed += total;
  }
};

class WaitMeter {
 public:
  class Wait {
   public:
    explicit Wait(WaitMeter& meter) : meter_(meter), began_(clock_.Mono()) { ++meter_.now_; }
    ~Wait() {
      meter_.total_ns_ += absl::ToInt64Nanoseconds(clock_.Mono() - began_);
      ++meter_.ended_;
      --meter_.now_;
    }
    Wait(const Wait&) = delete;
    Wait& operator=(const Wait&) = delete;

   private:
    const SystemClock clock_;
    WaitMeter& meter_;
    const MonoTime began_;
  };

  Waits waits() const {
    return {.now = now_, .ended = ended_, .total = absl::Nanoseconds(total_ns_.load())};
  }

 private:
  std::atomic<uint64_t> now_{0};
  std::atomic<uint64_t> ended_{0};
  std::atomic<int64_t> total_ns_{0};
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_WAIT_METER_H_
