// Process: vigil-server as its supervisor sees it: the log, the pid file, signals and systemd's
// readiness protocol.
//
// Thread-safety: thread-safe. The only instance must be created before any other thread starts.
#ifndef VIGIL_SERVER_PROCESS_PROCESS_H_
#define VIGIL_SERVER_PROCESS_PROCESS_H_

#include <atomic>
#include <functional>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/concurrency/signal.h"
#include "engine/concurrency/thread.h"
#include "vigil/options.h"
#include "vigil/redis/config/config.h"

namespace vigil::redis {

class Process {
 public:
  // Changes the working directory to `dir`. With `daemonize`, forks and returns only in the child.
  static absl::StatusOr<std::unique_ptr<Process>> Start(const Config& config, bool sentinel);
  ~Process();

  void Log(LogSeverity severity, std::string_view text) const;
  // Applies the `loglevel` directive.
  void SetLevel(const Config& config) const;
  // Returns Log() as a callback, for the options of a node, a port or a follower.
  auto logger() const { return std::bind_front(&Process::Log, this); }
  void Notice(std::string_view text) const { Log(LogSeverity::kNotice, text); }
  void Warn(std::string_view text) const { Log(LogSeverity::kWarning, text); }
  // Logs a warning unless `status` is OK or equals `last`, and then updates `last`. Use this for
  // operations that are retried repeatedly.
  void WarnOnce(const std::string& what, const absl::Status& status, absl::Status& last) const;

  // Reports that the port is open: writes the pid file and notifies systemd.
  void Ready() const;
  // Begins the shutdown, as SIGTERM and SIGINT do.
  void Stop();
  std::stop_token stopping() const { return stop_.get_token(); }
  bool got_sigint() const { return got_sigint_; }
  // Sleeps for `time` and returns true. Returns false as soon as the process is stopping.
  bool Sleep(absl::Duration time) const;

 private:
  Process(const Config& config, bool sentinel);
  absl::Status TakeSignals();

  const std::string logfile_;
  const std::string pidfile_;
  mutable std::atomic<LogSeverity> level_;
  const bool syslog_;
  const char role_;
  std::stop_source stop_;
  std::atomic<bool> got_sigint_ = false;
  mutable Signal stopped_;
  Thread signals_;
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PROCESS_PROCESS_H_
