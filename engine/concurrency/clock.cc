#include "engine/concurrency/clock.h"

#include <time.h>

#include <chrono>

namespace vigil {

MonoTime SystemClock::Mono() const {
  const auto since = std::chrono::steady_clock::now().time_since_epoch();
  return {std::chrono::duration_cast<std::chrono::nanoseconds>(since).count()};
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
