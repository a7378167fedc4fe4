#include "vigil/c/host.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <stop_token>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "engine/base/owner_files.h"
#include "engine/base/text_file.h"
#include "vigil/c/host_process.h"
#include "vigil/c/owner.h"
#include "vigil/c/owner_connection.h"

namespace vigil::c {
namespace {

constexpr absl::Duration kHostTick = absl::Milliseconds(20);
// How long to wait for another host to load its data or to close.
constexpr absl::Duration kOtherHostTimeout = absl::Minutes(5);
constexpr off_t kLogBytesMax = 8 << 20;
// The size of the buffer for a spawned host's options. They arrive as one socket message, which
// cannot be this large.
constexpr size_t kOptionsBytesMax = 1 << 20;

constexpr char kHostUsage[] =
    "usage: vigil-host run FILE    runs a shared node, with the options of "
    "vigil_open in FILE\n"
    "       vigil-host stop DIR    closes the host of a data_dir or socket_dir";

constexpr char kOutdated[] = "all processes have other options or another version than the host";

std::atomic<bool> is_terminated = false;

void LogLine(LogSeverity severity, std::string_view text) {
  if (severity == LogSeverity::kDebug) return;
  const std::string line =
      absl::StrCat(absl::FormatTime("%FT%H:%M:%E3SZ ", absl::Now(), absl::UTCTimeZone()), getpid(),
                   severity == LogSeverity::kWarning ? " warning: " : " ", std::string(text), "\n");
  std::ignore = write(STDERR_FILENO, line.data(), line.size());
}

// If the log is too large, copies it to a second file and truncates it. Renaming would not work,
// because the log is also the file that processes lock to start only one host at a time.
void RotateLog(const std::string& dir) {
  struct stat log = {};
  if (fstat(STDERR_FILENO, &log) != 0 || log.st_size < kLogBytesMax) return;
  const std::string path = dir + "/" + kHostLogFile;
  std::error_code ignored;
  std::filesystem::remove(path + ".1", ignored);  // Overwriting the file would follow a link.
  std::filesystem::copy_file(path, path + ".1", ignored);
  std::ignore = ftruncate(STDERR_FILENO, 0);
}

// Detaches from the application's session, working directory and file descriptors.
absl::Status Daemonize() {
  setsid();
  const pid_t child = fork();
  if (child > 0) _exit(0);
  if (child < 0 || chdir("/") != 0) return absl::ErrnoToStatus(errno, "cannot start the host");
  std::vector<int> inherited;
  for (const auto& each : std::filesystem::directory_iterator("/proc/self/fd"))
    inherited.push_back(std::stoi(each.path().filename()));
  for (const int descriptor : inherited) {
    if (descriptor > STDERR_FILENO) close(descriptor);
  }
  return absl::OkStatus();
}

void SetUpProcess() {
  for (const int number : {SIGTERM, SIGINT}) std::signal(number, [](int) { is_terminated = true; });
  for (const int number : {SIGHUP, SIGPIPE}) std::signal(number, SIG_IGN);
  sigset_t none;
  sigemptyset(&none);
  pthread_sigmask(SIG_SETMASK, &none, nullptr);
}

// Sends a stop command to the process that runs the node. It is not an error if that process is
// already closing and does not answer.
absl::Status AskOwnerToStop(const std::string& dir, const std::vector<std::string>& command,
                            MonoTime deadline) {
  if (is_terminated) return absl::CancelledError("the host was terminated");
  if (SystemClock().Mono() >= deadline)
    return absl::DeadlineExceededError("the process that has '" + dir + "' open does not close it");
  auto owner = OwnerConnection::Open(dir);
  if (!owner.ok()) return absl::IsUnavailable(owner.status()) ? absl::OkStatus() : owner.status();
  return owner->Ask(command, {deadline, is_terminated}).value_or(OwnerConnection::Answer{}).status;
}

absl::StatusOr<std::unique_ptr<Owner>> TakeDirectory(const NodeConfig& config, bool foreground) {
  const OwnerKind kind = foreground ? OwnerKind::kForegroundHost : OwnerKind::kSpawnedHost;
  const char* const successor = foreground ? kForegroundSuccessor : kSpawnedSuccessor;
  const MonoTime deadline = SystemClock().Mono() + kOtherHostTimeout;
  for (;; absl::SleepFor(kHostTick)) {
    auto owner = Owner::TryListen(config, kind);
    if (!owner.ok() || *owner != nullptr) return owner;
    if (absl::Status s = AskOwnerToStop(config.dir, {kStopCommand, successor}, deadline); !s.ok())
      return s;
  }
}

// Replaces the directory's current host, if any, and opens the node. Unlocks `start_lock`, the file
// lock that serializes the starts of hosts, before loading the data.
// REQUIRES: `start_lock` is locked.
absl::StatusOr<std::unique_ptr<Owner>> OpenAsHost(NodeConfig config, bool foreground,
                                                  int start_lock) {
  std::stop_source cancel;
  if (!config.options.logger) config.options.logger = LogLine;
  config.options.on_progress = [cancel](const auto&) mutable {
    if (is_terminated) cancel.request_stop();
  };
  LogLine(LogSeverity::kNotice, "vigil-host " VIGIL_VERSION " starts");
  auto owner = TakeDirectory(config, foreground);
  flock(start_lock, LOCK_UN);
  if (!owner.ok()) return owner;
  if (absl::Status s =
          (*owner)->Open({.timeout = absl::InfiniteDuration(), .cancel = cancel.get_token()});
      !s.ok())
    return s;
  return owner;
}

// Waits until the host should close, and returns the reason.
std::string AwaitEnd(Owner& owner, const NodeConfig& config, bool foreground) {
  MonoTime next_warning;
  for (MonoTime used_at = SystemClock().Mono();; absl::SleepFor(kHostTick)) {
    owner.MaintainJournal();
    if (is_terminated || owner.is_asked_to_stop()) return "it was asked to";
    if (!owner.IsReachable()) return "its socket or its directory was removed";
    if (absl::Status s = owner.ReasonToRestart(); !s.ok()) return std::string(s.message());
    const MonoTime now = SystemClock().Mono();
    const Openers::Survey survey = owner.TakeSurvey();
    if (survey.is_outdated && now >= next_warning) {
      if (!foreground && !owner.HoldsKeysWithoutDisk()) return kOutdated;
      LogLine(
          LogSeverity::kWarning,
          absl::StrCat(kOutdated, foreground ? ". Restart this host with theirs"
                                             : ". This host stays, because its keys are only in "
                                               "memory. To replace it, run: vigil-host stop " +
                                                   config.dir));
      next_warning = now + absl::Minutes(10);
    }
    if (foreground) continue;
    RotateLog(config.dir);
    if (survey.is_used) used_at = now;
    if (now - used_at < config.sharing.idle_timeout) continue;
    if (owner.journal().is_delivered()) return "no process is attached";
    used_at = now;
  }
}

absl::Status ServeAndClose(Owner& owner, const NodeConfig& config, bool foreground) {
  LogLine(LogSeverity::kNotice, "the host closes: " + AwaitEnd(owner, config, foreground));
  absl::Status status = owner.ReasonToRestart();
  const absl::Status closed = owner.Close();
  if (!owner.journal().is_delivered())
    LogLine(LogSeverity::kNotice, "the journal keeps the invalidations for the next host");
  status.Update(closed);
  return status;
}

absl::Status RunSpawned() {
  if (absl::Status s = Daemonize(); !s.ok()) return s;
  SetUpProcess();
  std::string lines(kOptionsBytesMax, '\0');
  lines.resize(std::max<ssize_t>(read(STDIN_FILENO, lines.data(), lines.size()), 0));
  lines.shrink_to_fit();
  const absl::StatusOr<NodeConfig> config = NodeConfig::Of(lines);
  const auto owner =
      config.ok() ? OpenAsHost(*config, /*foreground=*/false, STDERR_FILENO) : config.status();
  // Report the result to the process that spawned this host, whose socket is our standard input.
  // Send nothing after SIGTERM or SIGINT. That process then sees a host that has died, and starts
  // another instead of failing its open.
  const std::string answer =
      static_cast<char>(owner.status().code()) + std::string(owner.status().message());
  if (!is_terminated) send(STDIN_FILENO, answer.data(), answer.size(), MSG_NOSIGNAL);
  if (!owner.ok()) return owner.status();
  return ServeAndClose(**owner, *config, /*foreground=*/false);
}

absl::Status RunInForeground(const std::string& path) {
  const absl::StatusOr<std::string> lines = ReadTextFile(path);
  if (!lines.ok()) return absl::InvalidArgumentError(lines.status().message());
  if (absl::Status s = CheckOptionFile(*lines); !s.ok()) return s;
  const auto config = NodeConfig::Of(*lines + "\nshared yes");
  if (!config.ok()) return config.status();
  const absl::StatusOr<Descriptor> start_lock = OpenHostLog(config->dir);
  if (!start_lock.ok()) return start_lock.status();
  flock(start_lock->get(), LOCK_EX);
  SetUpProcess();
  const auto owner = OpenAsHost(*config, /*foreground=*/true, start_lock->get());
  if (!owner.ok()) return owner.status();
  return ServeAndClose(**owner, *config, /*foreground=*/true);
}

// A container takes the journal with it, so its last command must not succeed if writes remain.
absl::Status StopAndCheckJournal(const std::string& dir) {
  if (absl::Status s = StopHost(dir); !s.ok() || !HasUndeliveredWrites(dir)) return s;
  return absl::UnavailableError(absl::StrCat(
      "the host has closed, but the group has not confirmed the writes in ", dir, "/",
      kJournalFolder, ". Start a host there again, or clear the cache on another machine"));
}

}  // namespace

absl::Status RunHostProgram(const std::vector<std::string>& arguments) {
  const std::string verb = arguments.size() == 2 ? arguments[0] : "";
  if (verb == kSpawnedArgument) return RunSpawned();
  if (verb == "run") return RunInForeground(arguments[1]);
  if (verb == "stop") return StopAndCheckJournal(arguments[1]);
  return absl::InvalidArgumentError(kHostUsage);
}

void PrintHostError(const char* message) { std::fprintf(stderr, "%s\n", message); }

absl::Status StopHost(const std::string& dir) {
  const std::string path = dir + "/" + kOwnerLockFile;
  // Open the lock file only once, so that the loop below waits only for the current host. That host
  // removes the file when it closes, and a successor locks a new file.
  const Descriptor lock(open(path.c_str(), O_RDONLY | O_NOFOLLOW | O_CLOEXEC));
  if (lock.get() < 0) {
    if (errno == ENOENT && access(dir.c_str(), F_OK) == 0) return absl::OkStatus();
    return absl::FailedPreconditionError(absl::ErrnoToStatus(errno, dir).message());
  }
  const MonoTime deadline = SystemClock().Mono() + kOtherHostTimeout;
  for (; flock(lock.get(), LOCK_SH | LOCK_NB) != 0; absl::SleepFor(kHostTick)) {
    if (absl::Status s = AskOwnerToStop(dir, {kStopCommand}, deadline); !s.ok()) return s;
  }
  return absl::OkStatus();
}

}  // namespace vigil::c
