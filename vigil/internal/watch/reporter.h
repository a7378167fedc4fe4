// Reporter: takes a node's log lines and progress to Options::logger and
// on_progress. Each has a queue and a thread of its own (report_queue.h), so
// neither holds up the node, its callbacks, or the other one.
//
// Without a logger, warnings go to standard error (StandardErrorLog).
//
// Thread-safety: thread-safe. Lifetime: a handle; copies and the functions that
// it returns share the queues.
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
  // How many may wait. A failover causes some thirty lines; old progress is of
  // no use, except for the last report of each operation.
  static constexpr size_t kLinesMax = 256;
  static constexpr size_t kProgressMax = 16;

  explicit Reporter(const Options& options);

  // What the parts of the node call instead of the options' functions.
  Logger logger() const;
  decltype(Options::on_progress) on_progress() const;
  // For all other callbacks. Its count includes those two.
  ExceptionBarrier exceptions() const { return unlogged_.LoggingTo(logger()); }

  // As those of ReportQueue, for both queues together.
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
  // A line about the logger would make it throw again.
  ExceptionBarrier unlogged_;
  std::shared_ptr<ReportQueue<Line>> lines_;
  std::shared_ptr<ReportQueue<TaskStatus>> progress_;  // null: no on_progress
};

// For the callbacks of calls that have no node. It logs to standard error.
inline ExceptionBarrier ExceptionsWithoutNode() { return Reporter(Options{}).exceptions(); }

// StandardErrorLog: where the warnings of a node without a logger go. Standard
// error belongs to the application, so it gets few lines, and none while it is
// full or closed.
//
// Time: as an argument. Thread-safety: thread-compatible.
// REQUIRES: the calling thread is the library's own: it gets SIGPIPE blocked.
class StandardErrorLog {
 public:
  // At most kLinesMax lines in each kPeriod.
  static constexpr int kLinesMax = 10;
  static constexpr absl::Duration kPeriod = absl::Minutes(1);

  // `node` may be empty. Tests give another `descriptor`.
  explicit StandardErrorLog(const std::string& node, int descriptor = 2);

  // False: the line was not written.
  bool Write(std::string_view warning, MonoTime now);

 private:
  const std::string prefix_;
  const int descriptor_;
  MonoTime period_ends_;
  int lines_left_ = 0;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_WATCH_REPORTER_H_
