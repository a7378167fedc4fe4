// The child's end of the pipes of child.h: commands come on stdin, and reports go to stdout
// (line_codec.h).
#ifndef VIGIL_TESTS_SUPPORT_PROCESS_PARENT_H_
#define VIGIL_TESTS_SUPPORT_PROCESS_PARENT_H_

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <mutex>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "tests/support/process/line_buffer.h"
#include "tests/support/process/line_codec.h"
#include "tests/support/process/unique_fd.h"

namespace vigil::process {

// Thread-safe; lines are never mixed. Ends the process if the parent is gone.
inline void SendLine(std::string_view rest) {
  static std::mutex mu;
  const std::lock_guard lock(mu);
  while (!rest.empty()) {
    const ssize_t written = write(STDOUT_FILENO, rest.data(), rest.size());
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) _exit(EXIT_FAILURE);
    rest.remove_prefix(static_cast<size_t>(written));
  }
}

// Blocks while the pipe is full, so that a child is no faster than its parent.
// A report that was sent survives a SIGKILL of this process.
template <typename Message>
void SendReport(Message message) {
  SendLine(Encode(std::move(message)) + '\n');
}

// Calls execute(line) for each command, and tick() at least once every `period`, until execute()
// returns false or the input ends.
inline void ServeCommands(absl::Duration period, absl::FunctionRef<bool(std::string_view)> execute,
                          absl::FunctionRef<void()> tick) {
  LineBuffer lines;
  for (;; tick()) {
    pollfd input{STDIN_FILENO, POLLIN, 0};
    if (poll(&input, 1, PollTimeout(period)) <= 0) continue;
    char bytes[4096];
    const ssize_t size = read(STDIN_FILENO, bytes, sizeof(bytes));
    if (size <= 0) return;
    lines.Append({bytes, static_cast<size_t>(size)});
    while (const auto line = lines.Next()) {
      if (!execute(*line)) return;
    }
  }
}

}  // namespace vigil::process

#endif  // VIGIL_TESTS_SUPPORT_PROCESS_PARENT_H_
