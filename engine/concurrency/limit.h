// Limit: how long an operation may take: until a deadline, or until a stop is
// requested.
//
// The operation checks its limit between its steps. A step that is blocked in
// the kernel, because a disk does not answer, cannot be interrupted: the limit
// is seen only when the disk answers.
//
// Time: the machine's monotonic clock. Thread-safety: copies are values.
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

  // kCancelled: a stop was requested. kDeadlineExceeded: the deadline passed.
  absl::Status Check() const {
    if (stop.stop_requested()) return absl::CancelledError("the operation was cancelled");
    if (SystemClock().Mono() >= deadline)
      return absl::DeadlineExceededError("the operation timed out");
    return absl::OkStatus();
  }
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_LIMIT_H_
