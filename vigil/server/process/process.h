// Process: vigil-server as its supervisor sees it: the log, the pid file, signals
// and systemd's readiness protocol.
//
// Thread-safety: thread-safe. There is one, made before any other thread.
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
  // Enters `dir`, and with `daemonize` returns only in the child.
  static absl::StatusOr<std::unique_ptr<Process>> Start(const Config& config, bool sentinel);
  ~Process();

  void Log(LogSeverity severity, std::string_view text) const;
  // Obeys `loglevel`.
  void SetLevel(const Config& config) const;
  // Log, for the options of a node, a port or a follower.
  auto logger() const { return std::bind_front(&Process::Log, this); }
  void Notice(std::string_view text) const { Log(LogSeverity::kNotice, text); }
  void Warn(std::string_view text) const { Log(LogSeverity::kWarning, text); }
  // Unless `status` is OK, or `last`. For what is tried again and again.
  void WarnOnce(const std::string& what, const absl::Status& status, absl::Status& last) const;

  // The port is open.
  void Ready() const;
  // As SIGTERM and SIGINT do.
  void Stop();
  std::stop_token stopping() const { return stop_.get_token(); }
  bool got_sigint() const { return got_sigint_; }
  // Returns false, at once, when it is stopping.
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
