#include "tests/support/process/child.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"

namespace vigil::process {
namespace {

struct Pipe {
  UniqueFd read;
  UniqueFd write;
};

// Closed on exec: if a sibling inherited the write end, the end of the output would never be seen.
absl::StatusOr<Pipe> MakePipe() {
  int fds[2];
  if (pipe2(fds, O_CLOEXEC) != 0) return absl::ErrnoToStatus(errno, "pipe");
  return Pipe{UniqueFd(fds[0]), UniqueFd(fds[1])};
}

}  // namespace

absl::StatusOr<std::unique_ptr<Child>> Child::Fork(absl::FunctionRef<void()> run) {
  auto to_child = MakePipe();
  if (!to_child.ok()) return to_child.status();
  auto from_child = MakePipe();
  if (!from_child.ok()) return from_child.status();

  const pid_t parent = getpid();
  const pid_t pid = fork();
  if (pid < 0) return absl::ErrnoToStatus(errno, "fork");
  if (pid == 0) {
    // Only async-signal-safe calls: other threads may have held locks.
    // The child dies with its parent, even if that died before this line.
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent) _exit(127);
    // A group of its own: Ctrl-C is for the parent, which ends its children.
    setpgid(0, 0);
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, nullptr);
    dup2(to_child->read.get(), STDIN_FILENO);
    dup2(from_child->write.get(), STDOUT_FILENO);
    run();
    _exit(0);  // the destructors of statics belong to the parent
  }
  fcntl(from_child->read.get(), F_SETFL, O_NONBLOCK);
  fcntl(to_child->write.get(), F_SETFL, O_NONBLOCK);
  return std::unique_ptr<Child>(
      new Child(pid, std::move(to_child->write), std::move(from_child->read)));
}

absl::StatusOr<std::unique_ptr<Child>> Child::Spawn(const std::string& program,
                                                    const std::vector<std::string>& arguments,
                                                    const std::string& log) {
  UniqueFd log_fd;
  if (!log.empty()) {
    log_fd = UniqueFd(open(log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644));
    if (!log_fd.valid()) return absl::ErrnoToStatus(errno, log);
  }
  std::vector<char*> argv{const_cast<char*>(program.c_str())};
  // The kernel cannot run our programs if they are another processor's. The emulator needs the real
  // path: /proc/self/exe would be the emulator itself.
  char path[PATH_MAX];
  char* const emulator = std::getenv("VIGIL_EMULATOR");
  if (emulator && program.starts_with('/') && realpath(argv[0], path)) argv = {emulator, path};
  for (const std::string& a : arguments) argv.push_back(const_cast<char*>(a.c_str()));
  argv.push_back(nullptr);
  return Fork([&] {
    if (log_fd.valid()) dup2(log_fd.get(), STDERR_FILENO);
    execvp(argv[0], argv.data());
    _exit(127);
  });
}

Child::Child(pid_t pid, UniqueFd input, UniqueFd output)
    : pid_(pid), input_(std::move(input)), output_(std::move(output)) {}

Child::~Child() {
  Kill();
  Reap();
}

bool Child::Read() {
  char bytes[1 << 16];
  const ssize_t size = read(output_.get(), bytes, sizeof(bytes));
  if (size > 0) lines_.Append({bytes, static_cast<size_t>(size)});
  return size > 0 || (size < 0 && (errno == EAGAIN || errno == EINTR));
}

std::optional<std::string_view> Child::AwaitLine(absl::Time deadline) {
  for (;;) {
    if (const auto line = NextLine()) return line;
    const absl::Duration left = deadline - absl::Now();
    if (left <= absl::ZeroDuration()) return std::nullopt;
    pollfd output{output_.get(), POLLIN, 0};
    poll(&output, 1, PollTimeout(left));
    if (!Read()) return std::nullopt;
  }
}

absl::Status Child::Write(std::string_view text) {
  // Below PIPE_BUF bytes a write is all or nothing.
  const ssize_t size = write(input_.get(), text.data(), text.size());
  if (size == static_cast<ssize_t>(text.size())) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat("cannot send a command to process ", pid_, ": ",
                                             size < 0 ? std::strerror(errno) : "its pipe is full"));
}

void Child::Signal(int number) const {
  if (ending_.empty()) kill(pid_, number);
}

void Child::Kill() { Signal(SIGKILL); }
void Child::Pause() { Signal(SIGSTOP); }
void Child::Resume() { Signal(SIGCONT); }
void Child::Terminate() { Signal(SIGTERM); }

const std::string& Child::Reap() {
  if (!ending_.empty()) return ending_;
  int status = 0;
  while (waitpid(pid_, &status, 0) < 0 && errno == EINTR) {
  }
  if (WIFEXITED(status)) {
    exit_status_ = WEXITSTATUS(status);
    ending_ = absl::StrCat("exited with status ", exit_status_);
  } else {
    ending_ = absl::StrCat("was killed by signal ", WTERMSIG(status), " (",
                           strsignal(WTERMSIG(status)), ")");
  }
  return ending_;
}

}  // namespace vigil::process
