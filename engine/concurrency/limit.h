// A Limit ends a long operation at a deadline, or when a stop is requested.
//
// The operation checks its limit between steps. A step that is blocked in the kernel on an
// unresponsive disk cannot be interrupted, so the limit takes effect only when the disk responds.
//
// Time: the machine's monotonic clock. Thread-safety: each thread may use its own copy.
#ifndef VIGIL_ENGINE_CONCURRENCY_LIMIT_H_
#define VIGIL_ENGINE_CONCURRENCY_LIMIT_H_

#include <stop_token>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "engine/concurrency/clock.h"

namespace vigil {

struct Limit {
  MonoTime deadline = MonoTime::InfiniteFuture();
  std::stop_token stop;

  static Limit In(absl::Duration timeout, std::stop_token stop = {}) {
    return {.deadline = SystemClock().Mono() + timeout, .stop = std::move(stop)};
  }

  // Returns kCancelled if a stop was requested, kDeadlineExceeded if the deadline has passed, and
  // OK otherwise.
  absl::Status Check() const {
    if (stop.stop_requested()) return absl::CancelledError("the operation was cancelled");
    if (SystemClock().Mono() >= deadline)
      return absl::DeadlineExceededError("the operation timed out");
    return absl::OkStatus();
  }
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_LIMIT_H_
