#include "vigil/c/host_process.h"

#include <dlfcn.h>
#include <fcntl.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "engine/base/owner_files.h"
#include "engine/concurrency/fork.h"

namespace vigil::c {
namespace {

char library_path[PATH_MAX];

// Resolves the library's path at load time, because the path may be relative, or contain a symbolic
// link that a later deployment changes.
[[gnu::constructor]] void FindLibrary() {
  Dl_info library = {};
  if (dladdr(library_path, &library) == 0 || realpath(library.dli_fname, library_path) == nullptr)
    library_path[0] = '\0';
}

// Starts `program`, and returns 0 or an errno. Uses posix_spawn(), which unlike fork() copies no
// memory and runs none of the application's fork handlers.
int RunDetached(const std::string& program, const std::string& dir, int input, int log) {
  // Duplicate `log` to a number above 2. If the application has closed its standard descriptors,
  // `log` may be 0, 1 or 2, and setting up the child's standard descriptors could overwrite it.
  const Descriptor output(fcntl(log, F_DUPFD_CLOEXEC, STDERR_FILENO + 1));
  if (output.get() < 0) return errno;
  posix_spawn_file_actions_t files;
  posix_spawn_file_actions_init(&files);
  int error = posix_spawn_file_actions_adddup2(&files, input, STDIN_FILENO);
  for (const int standard : {STDOUT_FILENO, STDERR_FILENO}) {
    if (error == 0) error = posix_spawn_file_actions_adddup2(&files, output.get(), standard);
  }
  const char* const arguments[] = {program.c_str(), kSpawnedArgument, dir.c_str(), nullptr};
  pid_t child = 0;
  if (error == 0)
    error = posix_spawn(&child, program.c_str(), &files, nullptr, const_cast<char**>(arguments),
                        environ);
  posix_spawn_file_actions_destroy(&files);
  // Reap the child. This does not block for long, because vigil-host daemonizes: it forks, and the
  // parent exits at once.
  while (error == 0 && waitpid(child, nullptr, 0) < 0 && errno == EINTR) {
  }
  return error;
}

}  // namespace

absl::StatusOr<HostProcess> HostProcess::Spawn(const NodeConfig& config, const Descriptor& log) {
  const std::string program =
      std::filesystem::path(library_path).parent_path().string() + "/vigil-host";
  const auto failure = [&](int error) {
    return absl::FailedPreconditionError(
        absl::StrCat("cannot start ", program, ": ", std::generic_category().message(error)));
  };
  if (library_path[0] != '/') return failure(ENOENT);
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) return failure(errno);
  Descriptor ours(ends[0]), theirs(ends[1]);
  CloseOnFork(theirs.get());
  const std::string lines = config.HostLines();
  if (send(ours.get(), lines.data(), lines.size(), MSG_DONTWAIT) < 0) return failure(errno);
  if (const int error = RunDetached(program, config.dir, theirs.get(), log.get()))
    return failure(error);
  return HostProcess(std::move(ours), config.dir);
}

std::optional<absl::Status> HostProcess::Poll() const {
  char answer[4096];
  const ssize_t size = recv(socket_.get(), answer, sizeof answer, MSG_DONTWAIT);
  if (size < 0 && errno == EAGAIN) return std::nullopt;
  if (size <= 0)
    return absl::AbortedError(
        absl::StrCat("the host has ended during its start; see ", dir_, "/", kHostLogFile));
  return absl::Status(static_cast<absl::StatusCode>(answer[0]),
                      std::string(answer + 1, answer + size));
}

}  // namespace vigil::c
