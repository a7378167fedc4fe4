#include "engine/concurrency/clock.h"

#include <time.h>

#include <algorithm>

namespace vigil {
namespace {

[[gnu::always_inline]] inline MonoTime ReadKernelClock(clockid_t clock) {
  timespec now;
  clock_gettime(clock, &now);
  return {int64_t{now.tv_sec} * 1'000'000'000 + now.tv_nsec};
}

}  // namespace

MonoTime SystemClock::Mono() const { return ReadKernelClock(CLOCK_BOOTTIME); }

int64_t ToKernelDeadlineNs(MonoTime deadline) {
  // In this order, a delay between the two readings makes the result later, not earlier.
  const absl::Duration left = deadline - SystemClock().Mono();
  return std::max<int64_t>(0, (ReadKernelClock(CLOCK_MONOTONIC) + left).ns);
}

// Each cache hit reads this clock. std::chrono would add a call, and convert to nanoseconds and back.
WallTime SystemClock::Wall() const {
  timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  return {int64_t{now.tv_sec} * 1000 + now.tv_nsec / 1'000'000};
}

absl::Time SteadyNow() {
  const SystemClock clock;
  static const absl::Time origin =
      absl::FromUnixMillis(clock.Wall().ms) - (clock.Mono() - MonoTime{});
  return origin + (clock.Mono() - MonoTime{});
}

}  // namespace vigil
