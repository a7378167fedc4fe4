#include "vigil/server/snapshot.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <climits>
#include <csignal>
#include <fstream>

#include "absl/strings/str_cat.h"
#include "engine/base/descriptor.h"
#include "vigil/internal/hooks.h"
#include "vigil/redis/rdb/libraries.h"
#include "vigil/redis/rdb/writer.h"
#include "vigil/server/process/system.h"

namespace vigil::redis {
namespace {

// The child sends this text on success, and an error message otherwise.
constexpr char kSnapshotWritten[] = "OK";

absl::Status AddAllKeys(Transaction& data, rdb::AddKey add) {
  const KeyName& libraries = rdb::kLibrariesKey;
  if (const auto value = data.Find(libraries.name, {libraries.database})) {
    if (absl::Status s = add(libraries, *value); !s.ok()) return s;
  }
  // Trying every database number is safe, because a nonexistent database reports no keys.
  for (ScanOptions scan; scan.database < kProtectedDatabase; ++scan.database) {
    if (data.KeyCount({scan.database}) == 0) continue;
    do {
      const ScanPage page = data.Scan(scan);
      for (const std::string& key : page.keys) {
        const auto value = data.Find(key, {scan.database});
        if (!value) continue;
        if (absl::Status s = add({key, {scan.database}}, *value); !s.ok()) return s;
        ReleaseViews(data);
      }
      scan.cursor = page.cursor;
    } while (scan.cursor != 0);
  }
  return absl::OkStatus();
}

[[noreturn]] void RunSnapshotChild(Transaction& data, const std::string& path, int pipe) noexcept {
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  prctl(PR_SET_NAME, "vigil-bgsave");
  // Unblock signals, so that the alarm() below can kill a stalled child. The forking thread blocks
  // all signals.
  sigset_t none;
  sigemptyset(&none);
  pthread_sigmask(SIG_SETMASK, &none, nullptr);
  // Close inherited descriptors, so that the child does not keep the server's connections open or
  // its folder locked.
  dup2(pipe, STDOUT_FILENO);
  closefrom(STDERR_FILENO + 1);
  // If memory runs out, the kernel should kill the child rather than the server.
  std::ofstream("/proc/self/oom_score_adj") << 1000;
  const auto watchdog = [](const RdbProgress&) {
    constexpr int kStallSecondsMax = 600;
    alarm(kStallSecondsMax);
    return absl::OkStatus();
  };
  watchdog({}).IgnoreError();
  const auto written = rdb::WriteFile(data, [&](rdb::AddKey add) { return AddAllKeys(data, add); },
                                      path, {.on_progress = watchdog});
  const std::string result(written.ok() ? kSnapshotWritten
                                        : written.status().message().substr(0, PIPE_BUF));
  _exit(write(STDOUT_FILENO, result.data(), result.size()) < 0);
}

absl::Status AwaitSnapshot(pid_t child, int pipe, absl::FunctionRef<bool()> cancelled) {
  for (pollfd readable{pipe, POLLIN, 0}; poll(&readable, 1, 100) <= 0;) {
    if (cancelled()) kill(child, SIGKILL);
  }
  char text[PIPE_BUF];
  const ssize_t size = read(pipe, text, sizeof text);
  int end = 0;
  while (waitpid(child, &end, 0) < 0 && errno == EINTR) {
  }
  if (size <= 0)
    return absl::InternalError(
        absl::StrCat("the process that wrote the file was ended by signal ", WTERMSIG(end)));
  const std::string result(text, size);
  return result == kSnapshotWritten ? absl::OkStatus() : absl::InternalError(result);
}

}  // namespace

absl::Status WriteSnapshot(Node& node, const std::string& path, absl::FunctionRef<void()> on_taken,
                           absl::FunctionRef<bool()> cancelled) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) return SystemError("pipe");
  const Descriptor result_pipe(ends[0]);
  pid_t child = -1;
  const auto take = [&](Transaction& data) {
    // A transaction reads the clock on first use, and a thread's first read does some lazy
    // initialization. Trigger both before forking, so that neither happens in the child.
    data.now();
    data.Exists("");
    child = fork();
    if (child == 0) RunSnapshotChild(data, path, ends[1]);
    return child < 0 ? SystemError("fork") : absl::OkStatus();
  };
  absl::Status status =
      node.Update({}, take, {.all_keys = true, .read_only = true, .ack = Ack::kMemory}).status();
  close(ends[1]);
  if (child < 0) return status;
  if (status.ok()) on_taken();
  status.Update(
      AwaitSnapshot(child, result_pipe.get(), [&] { return !status.ok() || cancelled(); }));
  return status;
}

}  // namespace vigil::redis
