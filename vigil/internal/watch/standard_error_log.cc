#include "vigil/internal/watch/standard_error_log.h"

#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

namespace vigil {
namespace {

bool TakesALine(int descriptor) {
  // If the application has closed standard error, its number may belong to one
  // of the node's files by now. Those are closed on exec; standard error is not.
  if (fcntl(descriptor, F_GETFD) != 0) return false;
  pollfd ready{.fd = descriptor, .events = POLLOUT, .revents = 0};
  return poll(&ready, 1, 0) == 1 && ready.revents == POLLOUT;
}

// A pipe may lose its reader at any moment. The signal then stays pending, and
// ends with the thread.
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
  if (lines_left_ == 0 || !TakesALine(descriptor_)) return false;
  --lines_left_;
  // A pipe that has any room takes this much at once, and in one piece.
  std::string line = (prefix_ + std::string(warning)).substr(0, PIPE_BUF - 1);
  line += '\n';
  BlockSigpipe();
  return write(descriptor_, line.data(), line.size()) > 0;
}

}  // namespace vigil
