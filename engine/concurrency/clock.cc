#include "engine/concurrency/clock.h"

#include <chrono>

namespace vigil {

MonoTime SystemClock::Mono() const {
  const auto since = std::chrono::steady_clock::now().time_since_epoch();
  return {std::chrono::duration_cast<std::chrono::nanoseconds>(since).count()};
}

WallTime SystemClock::Wall() const {
  const auto since = std::chrono::system_clock::now().time_since_epoch();
  return {std::chrono::duration_cast<std::chrono::milliseconds>(since).count()};
}

absl::Time SteadyNow() {
  const SystemClock clock;
  static const absl::Time origin =
      absl::FromUnixMillis(clock.Wall().ms) - (clock.Mono() - MonoTime{});
  return origin + (clock.Mono() - MonoTime{});
}

}  // namespace vigil
