// Types for points in time, and Clock, which is the only way to read the time.
//
// Monotonic and wall-clock time are different types, so a time-out can never be computed from a
// clock that jumps. Pure classes (cores) take times as arguments; only the classes with threads
// (shells) hold a Clock.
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
  // The sum saturates, so a deadline of "now + forever" never overflows into the past.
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

// Converts a stored expiry to the API's form. Zero means never, and becomes InfiniteFuture().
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

// The machine's clocks. Stateless. Mono() also advances while the machine is suspended, because the
// other machines go on meanwhile: a confirmation or a lease must be as old as it really is.
class SystemClock final : public Clock {
 public:
  MonoTime Mono() const override;
  WallTime Wall() const override;
};

// Converts a deadline on SystemClock to nanoseconds of CLOCK_MONOTONIC, on which futexes and condition
// variables wait. That clock stops in a suspended machine, so a wait may end late, but never early.
// The result is not negative.
int64_t ToKernelDeadlineNs(MonoTime deadline);

// Returns the monotonic time as an absl::Time, for code that keeps its deadlines in that type. The
// value starts at the wall-clock time but ignores later steps of the wall clock, so use it only to
// measure durations.
absl::Time SteadyNow();

// The moment at which a time-out expires. Most calls never wait, so the clock is not read until the
// first call of at(), and the time-out counts from then. Thread-compatible.
class Deadline {
 public:
  // Converts implicitly from a fixed point in time.
  constexpr Deadline(MonoTime at = {}) : at_(at) {}
  Deadline(const Clock& clock, absl::Duration timeout) : clock_(&clock), timeout_(timeout) {}

  MonoTime at() const {
    if (clock_ != nullptr) at_ = std::exchange(clock_, nullptr)->Mono() + timeout_;
    return at_;
  }

 private:
  mutable const Clock* clock_ = nullptr;  // Null once at_ has been computed.
  mutable MonoTime at_;
  absl::Duration timeout_;
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_CLOCK_H_
