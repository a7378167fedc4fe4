#include "vigil/server/process/process.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/un.h>
#include <syslog.h>

#include <csignal>
#include <cstddef>
#include <cstdlib>
#include <fstream>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "engine/base/escaping.h"
#include "vigil/server/process/system.h"

namespace vigil::redis {
namespace {

// Sends `state` to systemd as sd_notify(3) does. That is a single datagram, so it needs no library.
void NotifySystemd(std::string_view state) {
  const char* const path = std::getenv("NOTIFY_SOCKET");
  const std::string_view name = path == nullptr ? "" : path;
  sockaddr_un to{.sun_family = AF_UNIX};
  if (name.empty() || name.size() >= sizeof to.sun_path) return;
  name.copy(to.sun_path, name.size());
  if (name[0] == '@') to.sun_path[0] = '\0';
  const Descriptor out(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  sendto(out.get(), state.data(), state.size(), MSG_DONTWAIT, reinterpret_cast<sockaddr*>(&to),
         offsetof(sockaddr_un, sun_path) + name.size());
}

// As in Redis, the log is reopened for each line, so that logrotate need not send a signal.
Descriptor OpenLog(const std::string& path) {
  return Descriptor(open(path.c_str(), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0644));
}

LogSeverity SeverityOf(const std::string& level) {
  if (level == "warning" || level == "nothing") return LogSeverity::kWarning;
  return level == "notice" ? LogSeverity::kNotice : LogSeverity::kDebug;
}

void OpenSyslog(const Config& config) {
  static const std::string ident = config.Text("syslog-ident");
  const std::string facility = config.Text("syslog-facility");
  openlog(ident.c_str(), LOG_PID | LOG_NDELAY,
          facility == "user" ? LOG_USER
                             : LOG_LOCAL0 + (facility.back() - '0') * (LOG_LOCAL1 - LOG_LOCAL0));
}

void RaiseDescriptorLimit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  // Use prlimit(), because systemd's system call filter ~@resources forbids setrlimit().
  prlimit(0, RLIMIT_NOFILE, &limit, nullptr);
}

}  // namespace

absl::StatusOr<std::unique_ptr<Process>> Process::Start(const Config& config, bool sentinel) {
  const std::string dir = config.Text("dir");
  if (chdir(dir.c_str()) != 0) return SystemError("dir " + dir);
  const std::string logfile = config.Text("logfile");
  if (!logfile.empty() && OpenLog(logfile).get() < 0) return SystemError("logfile " + logfile);
  const bool supervised =
      config.Text("supervised") != "no" && std::getenv("NOTIFY_SOCKET") != nullptr;
  if (config.Flag("daemonize") && !supervised && daemon(/*nochdir=*/1, 0) != 0)
    return SystemError("daemonize");
  RaiseDescriptorLimit();
  std::unique_ptr<Process> process(new Process(config, sentinel));
  if (absl::Status s = process->TakeSignals(); !s.ok()) return s;
  return process;
}

Process::Process(const Config& config, bool sentinel)
    : logfile_(config.Text("logfile")),
      pidfile_(config.Text("pidfile")),
      level_(SeverityOf(config.Text("loglevel"))),
      syslog_(config.Flag("syslog-enabled")),
      role_(sentinel ? 'X' : 'M') {
  if (syslog_) OpenSyslog(config);
}

absl::Status Process::TakeSignals() {
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGHUP, SIG_IGN);
  sigset_t ending;
  sigemptyset(&ending);
  sigaddset(&ending, SIGTERM);
  sigaddset(&ending, SIGINT);
  pthread_sigmask(SIG_BLOCK, &ending, nullptr);  // inherited by all threads
  auto thread = Thread::Start("vigil-signals", [this, ending] {
    int which = 0;
    sigwait(&ending, &which);
    got_sigint_ = which == SIGINT;
    Stop();
  });
  if (!thread.ok()) return thread.status();
  signals_ = *std::move(thread);
  return absl::OkStatus();
}

Process::~Process() {
  stop_.request_stop();
  kill(getpid(), SIGINT);  // All threads block SIGINT, so this only wakes sigwait().
  signals_.Join();
  // Remove only this process' own pid file. After a failed start, the file may belong to a running
  // server.
  const auto file = ReadFile(pidfile_);
  if (file.ok() && file->text == absl::StrCat(getpid(), "\n")) unlink(pidfile_.c_str());
}

void Process::Log(LogSeverity severity, std::string_view text) const {
  if (severity < level_) return;
  const int index = static_cast<int>(severity);
  const std::string message = EscapeControls(text);  // It may quote what a client has sent.
  const std::string line =
      absl::StrCat(getpid(), ":", std::string{role_},
                   absl::FormatTime(" %d %b %Y %H:%M:%E3S ", absl::Now(), absl::LocalTimeZone()),
                   std::string{".*#"[index]}, " ", message, "\n");
  // Fall back to stdout if the log file cannot be opened. The line may be the report that
  // descriptors have run out.
  const Descriptor file = logfile_.empty() ? Descriptor(-1) : OpenLog(logfile_);
  [[maybe_unused]] const ssize_t nobody_to_tell =
      write(file.get() < 0 ? STDOUT_FILENO : file.get(), line.data(), line.size());
  constexpr int kPriorities[] = {LOG_DEBUG, LOG_NOTICE, LOG_WARNING};
  if (syslog_) syslog(kPriorities[index], "%s", message.c_str());
}

void Process::SetLevel(const Config& config) const { level_ = SeverityOf(config.Text("loglevel")); }

void Process::WarnOnce(const std::string& what, const absl::Status& status,
                       absl::Status& last) const {
  if (std::exchange(last, status) != status && !status.ok())
    Warn(absl::StrCat(what, ": ", status.message()));
}

void Process::Ready() const {
  if (!pidfile_.empty() && !(std::ofstream(pidfile_) << getpid() << std::endl))
    Warn("Failed to write the pidfile " + pidfile_);
  Notice("Ready to accept connections");
  NotifySystemd("READY=1\nSTATUS=Ready to accept connections\n");
}

bool Process::Sleep(absl::Duration time) const {
  const uint64_t seen = stopped_.Seen();
  if (!stop_.stop_requested()) stopped_.WaitPast(seen, SystemClock().Mono() + time);
  return !stop_.stop_requested();
}

void Process::Stop() {
  if (!stop_.request_stop()) return;
  stopped_.Notify();
  Notice("Shutting down");
  NotifySystemd("STOPPING=1\n");
}

}  // namespace vigil::redis
