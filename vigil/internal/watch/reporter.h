// Reporter: delivers a node's log lines to Options::logger, and its progress reports to
// Options::on_progress. Each of the two has its own queue and thread (report_queue.h), so that it
// cannot delay the node, the node's callbacks or the other queue.
//
// Without a logger, warnings go to standard error (StandardErrorLog).
//
// Thread-safety: thread-safe.
// Lifetime: the copies of a Reporter, and the functions that it returns, share ownership of the
// queues.
#ifndef VIGIL_INTERNAL_WATCH_REPORTER_H_
#define VIGIL_INTERNAL_WATCH_REPORTER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/time/time.h"
#include "engine/base/exception_barrier.h"
#include "engine/base/logger.h"
#include "engine/concurrency/clock.h"
#include "vigil/internal/tasks/report_queue.h"
#include "vigil/options.h"

namespace vigil {

class Reporter {
 public:
  // The capacities of the two queues. A failover causes about thirty log lines. Old progress
  // reports are useless, except for the last report of each operation.
  static constexpr size_t kLinesMax = 256;
  static constexpr size_t kProgressMax = 16;

  explicit Reporter(const Options& options);

  // These return the queueing functions that the node calls in place of Options::logger and
  // Options::on_progress.
  Logger logger() const;
  decltype(Options::on_progress) on_progress() const;
  // Returns the barrier that catches and logs exceptions from all other callbacks. Its count
  // includes the exceptions from the logger and from on_progress.
  ExceptionBarrier exceptions() const { return unlogged_.LoggingTo(logger()); }

  // These three methods call the ReportQueue methods of the same names on both queues.
  void Retry() const;
  void Flush(absl::Duration timeout) const;
  void Close(absl::Duration timeout) const;

  uint64_t dropped_lines() const { return lines_->dropped(); }

 private:
  struct Line {
    LogSeverity severity;
    std::string text;
  };

  bool warnings_only_;
  // Catches the logger's exceptions without logging them, which would make the logger throw again.
  ExceptionBarrier unlogged_;
  std::shared_ptr<ReportQueue<Line>> lines_;
  std::shared_ptr<ReportQueue<TaskStatus>> progress_;  // Null if on_progress is not set.
};

// Returns an exception barrier for the callbacks of functions that run without a node. It logs to
// standard error.
inline ExceptionBarrier ExceptionsWithoutNode() { return Reporter(Options{}).exceptions(); }

// StandardErrorLog: writes the warnings of a node that has no logger. Standard error belongs to the
// application, so this class limits the rate of lines, and writes nothing while standard error is
// full or closed.
//
// Time: passed by the caller. Thread-safety: thread-compatible.
// REQUIRES: the calling thread belongs to the library, because Write() blocks SIGPIPE on it.
class StandardErrorLog {
 public:
  // At most kLinesMax lines are written in each kPeriod.
  static constexpr int kLinesMax = 10;
  static constexpr absl::Duration kPeriod = absl::Minutes(1);

  // `node` is the name to print in each line, and may be empty. Only tests pass a `descriptor`.
  explicit StandardErrorLog(const std::string& node, int descriptor = 2);

  // Writes one warning. Returns false if the line was not written.
  bool Write(std::string_view warning, MonoTime now);

 private:
  const std::string prefix_;
  const int descriptor_;
  MonoTime period_ends_;
  int lines_left_ = 0;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_REPORTER_H_
