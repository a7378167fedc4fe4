#include "vigil/internal/watch/reporter.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/concurrency/clock.h"

namespace vigil {
namespace {

bool IsWritableNow(int descriptor) {
  // Do not write if the descriptor is closed or has FD_CLOEXEC set. That flag indicates that the
  // application has closed standard error, and that one of the node's files has reused its number.
  if (fcntl(descriptor, F_GETFD) != 0) return false;
  pollfd ready{.fd = descriptor, .events = POLLOUT, .revents = 0};
  return poll(&ready, 1, 0) == 1 && ready.revents == POLLOUT;
}

// Blocks SIGPIPE on this thread, because a pipe may lose its reader at any moment. The signal then
// stays pending, and is discarded when the thread ends.
void BlockSigpipe() {
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGPIPE);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);
}

}  // namespace

StandardErrorLog::StandardErrorLog(const std::string& node, int descriptor)
    : prefix_((node.empty() ? "vigil" : "vigil " + node) + ": warning: "),
      descriptor_(descriptor) {}

bool StandardErrorLog::Write(std::string_view warning, MonoTime now) {
  if (now >= period_ends_) {
    period_ends_ = now + kPeriod;
    lines_left_ = kLinesMax;
  }
  if (lines_left_ == 0 || !IsWritableNow(descriptor_)) return false;
  --lines_left_;
  // Truncate the line to PIPE_BUF bytes, which a writable pipe accepts atomically and without
  // blocking.
  std::string line = (prefix_ + std::string(warning)).substr(0, PIPE_BUF - 1);
  line += '\n';
  BlockSigpipe();
  return write(descriptor_, line.data(), line.size()) > 0;
}

Reporter::Reporter(const Options& options) : warnings_only_(!options.logger) {
  ReportQueue<Line>::Sink sink;
  if (options.logger) {
    sink = [logger = options.logger, barrier = unlogged_](const Line& line) {
      return barrier.Run("logger", [&] { logger(line.severity, line.text); });
    };
  } else {
    sink = [log = StandardErrorLog(options.node_id)](const Line& line) mutable {
      return log.Write(line.text, SystemClock().Mono());
    };
  }
  const char* const why = options.logger ? "the logger was too slow, or threw"
                                         : "set Options::logger to get all of them";
  lines_ = std::make_shared<ReportQueue<Line>>(
      "vigil-log", kLinesMax, std::move(sink), [why](uint64_t dropped) {
        return Line{LogSeverity::kWarning, absl::StrCat("dropped ", dropped, " log lines: ", why)};
      });
  if (!options.on_progress) return;
  progress_ = std::make_shared<ReportQueue<TaskStatus>>(
      "vigil-progress", kProgressMax,
      [on_progress = options.on_progress, barrier = exceptions()](const TaskStatus& work) {
        return barrier.Run("on_progress", [&] { on_progress(work); });
      });
}

Logger Reporter::logger() const {
  return [lines = lines_, all = !warnings_only_](LogSeverity level, std::string_view line) {
    if (all || level == LogSeverity::kWarning) lines->Put({level, std::string(line)});
  };
}

decltype(Options::on_progress) Reporter::on_progress() const {
  if (progress_ == nullptr) return {};
  return [queue = progress_](const TaskStatus& work) { queue->Put(work); };
}

void Reporter::Retry() const {
  lines_->Retry();
  if (progress_ != nullptr) progress_->Retry();
}

void Reporter::Flush(absl::Duration timeout) const {
  const MonoTime deadline = SystemClock().Mono() + timeout;
  lines_->Flush(deadline);
  if (progress_ != nullptr) progress_->Flush(deadline);
}

void Reporter::Close(absl::Duration timeout) const {
  if (progress_ == nullptr) return lines_->Close(timeout);
  progress_->Close(timeout / 2);
  lines_->Close(timeout / 2);
}

}  // namespace vigil
