// LogRateLimiter: keeps the log readable when peers try again and again. A line
// that was logged within the last minute is not logged again.
//
// Thread-safety: thread-compatible. Memory: bounded.
#ifndef VIGIL_REPLICATION_NET_LOG_RATE_LIMITER_H_
#define VIGIL_REPLICATION_NET_LOG_RATE_LIMITER_H_

#include <cstddef>
#include <map>
#include <string>

#include "absl/time/time.h"
#include "engine/concurrency/clock.h"

namespace vigil::replication {

class LogRateLimiter {
 public:
  static constexpr absl::Duration kQuiet = absl::Minutes(1);
  // More different lines than the members can cause. When there are so many,
  // all are forgotten.
  static constexpr size_t kLinesMax = 100;

  // Whether to log the line. If so, it counts as logged.
  bool ShouldLog(const std::string& line, MonoTime now) {
    const auto last = logged_at_.find(line);
    if (last != logged_at_.end() && now - last->second < kQuiet) return false;
    if (logged_at_.size() >= kLinesMax) logged_at_.clear();
    logged_at_[line] = now;
    return true;
  }

 private:
  std::map<std::string, MonoTime> logged_at_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_LOG_RATE_LIMITER_H_
