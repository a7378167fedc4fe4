// Duration: an absl::Duration that can also be given as a std::chrono duration.
//
//   node->Set("k", "v", {.ttl = 30s, .timeout = absl::Seconds(1)});
//
// Options and arguments have this type; results are plain absl::Duration.
//
// The `timeout` of most calls is a std::optional<Duration>. If it is not set, the call gets the
// default_timeout of its Node or Client, as Ack::kDefault stands for the default_ack. A call in the
// body of a transaction gets the transaction's time-out, and a call on a CacheNode five seconds.
#ifndef VIGIL_DURATION_H_
#define VIGIL_DURATION_H_

#include <chrono>
#include <cstdint>

#include "absl/time/time.h"

#pragma GCC visibility push(default)
namespace vigil {

namespace internal {

// What a NaN converts to. It is a whole number of milliseconds, so that it survives the encoding of
// a command, and is so far below zero that no caller means it.
inline constexpr absl::Duration kNotADuration = absl::Milliseconds(-0x7FF8'0000'0000'0000);

}  // namespace internal

class Duration : public absl::Duration {
 public:
  constexpr Duration() = default;
  constexpr Duration(absl::Duration from) : absl::Duration(from) {}
  // The max() of any std::chrono duration type converts to an infinite duration. A NaN converts to a
  // value that calls and options refuse with kInvalidArgument. Note that Abseil's own functions,
  // such as absl::Seconds, turn a NaN into an infinite duration before Vigil can see it.
  template <typename Rep, typename Period>
  constexpr Duration(std::chrono::duration<Rep, Period> from) {
    if (from != from) {  // NOLINT(misc-redundant-expression): true for a NaN.
      *this = internal::kNotADuration;
    } else if (from == from.max()) {
      *this = absl::InfiniteDuration();
    } else if constexpr (requires { absl::FromChrono(from); }) {
      *this = absl::FromChrono(from);
    } else {
      *this = absl::Seconds(from.count()) * Period::num / Period::den;
    }
  }

  // Without this overload, Abseil's templated operator/ would treat a Duration divisor as a number.
  friend int64_t operator/(absl::Duration a, Duration b) { return a / absl::Duration(b); }
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_DURATION_H_
