// Points in time as values, and Clock, the only way to read the time.
//
// Monotonic and wall-clock time are different types, so a time-out can never be
// computed from a clock that jumps. Pure classes (cores) take times as
// arguments; only the classes with threads (shells) hold a Clock.
#ifndef VIGIL_ENGINE_CONCURRENCY_CLOCK_H_
#define VIGIL_ENGINE_CONCURRENCY_CLOCK_H_

#include <compare>
#include <cstdint>
#include <utility>

#include "absl/time/time.h"

namespace vigil {

// A moment on this process' monotonic clock. Meaningless in another process.
struct MonoTime {
  int64_t ns = 0;

  static constexpr MonoTime InfiniteFuture() { return {INT64_MAX}; }

  friend constexpr auto operator<=>(const MonoTime&, const MonoTime&) = default;
  // Saturates: a deadline of "now + forever" is never in the past.
  friend MonoTime operator+(MonoTime t, absl::Duration d) {
    const int64_t add = absl::ToInt64Nanoseconds(d);
    int64_t sum = 0;
    if (__builtin_add_overflow(t.ns, add, &sum)) {
      sum = add > 0 ? INT64_MAX : INT64_MIN;
    }
    return {sum};
  }
  friend absl::Duration operator-(MonoTime a, MonoTime b) {
    return absl::Nanoseconds(a.ns) - absl::Nanoseconds(b.ns);
  }
};

// Milliseconds since the Unix epoch: the unit of expiry, as in Redis.
struct WallTime {
  int64_t ms = 0;

  friend constexpr auto operator<=>(const WallTime&, const WallTime&) = default;
};

// An expiry as the API shows it. Zero means never.
inline absl::Time ToTime(WallTime expires_at) {
  return expires_at == WallTime{} ? absl::InfiniteFuture() : absl::FromUnixMillis(expires_at.ms);
}

// Thread-safe.
class Clock {
 public:
  virtual ~Clock() = default;
  virtual MonoTime Mono() const = 0;
  virtual WallTime Wall() const = 0;
};

// The machine's clocks. Stateless.
class SystemClock final : public Clock {
 public:
  MonoTime Mono() const override;
  WallTime Wall() const override;
};

// The monotonic clock, for code that keeps its deadlines as absl::Time. It begins at the wall
// clock's time, and ignores that clock's steps. So it is good for durations only.
absl::Time SteadyNow();

// The end of a time-out. Most calls never wait, so the clock is read only when one is about
// to, and the time-out counts from then. Thread-compatible.
class Deadline {
 public:
  constexpr Deadline(MonoTime at = {}) : at_(at) {}  // NOLINT: a moment is a deadline.
  Deadline(const Clock& clock, absl::Duration timeout) : clock_(&clock), timeout_(timeout) {}

  MonoTime at() const {
    if (clock_ != nullptr) at_ = std::exchange(clock_, nullptr)->Mono() + timeout_;
    return at_;
  }

 private:
  mutable const Clock* clock_ = nullptr;  // null: at_ is known
  mutable MonoTime at_;
  absl::Duration timeout_;
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_CLOCK_H_
