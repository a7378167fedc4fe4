// LogRateLimiter: keeps the log readable when peers try again and again. A line that was logged
// within the last minute is not logged again.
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
  // When this many distinct lines are remembered, all are forgotten. That leaves room for two lines
  // about each node of the largest group.
  static constexpr size_t kLinesMax = 512;

  // Returns true if `line` should be logged now, and in that case records it as logged.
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
