#include "tests/support/process/event_loop.h"

#include <poll.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/support/process/mono_ns.h"

namespace vigil::process {

EventLoop::EventLoop() {
  sigset_t ending;
  sigemptyset(&ending);
  for (const int number : {SIGINT, SIGTERM, SIGHUP, SIGQUIT}) sigaddset(&ending, number);
  sigprocmask(SIG_BLOCK, &ending, nullptr);
  // If the reader of our output is gone, we must still clean up.
  signal(SIGPIPE, SIG_IGN);
  signals_ = UniqueFd(signalfd(-1, &ending, SFD_CLOEXEC | SFD_NONBLOCK));
  Watch(signals_.get(), [this] {
    signalfd_siginfo info{};
    if (read(signals_.get(), &info, sizeof(info)) != sizeof(info)) return;
    Fail(absl::CancelledError(strsignal(static_cast<int>(info.ssi_signo))));
  });
}

void EventLoop::SetTimer(absl::Duration period, std::function<void()> tick) {
  tick_period_ = period;
  tick_ = std::move(tick);
}

absl::Status EventLoop::Await(const std::string& what, absl::Duration timeout,
                              absl::FunctionRef<bool()> done) {
  const int64_t begin = MonoNs();
  while (failure_.ok() && !done()) {
    const absl::Duration left = timeout - absl::Nanoseconds(MonoNs() - begin);
    if (left <= absl::ZeroDuration()) {
      return absl::DeadlineExceededError(
          absl::StrCat("no ", what, " within ", absl::FormatDuration(timeout)));
    }
    Poll(std::min(left, tick_period_));
    if (absl::Nanoseconds(MonoNs() - ticked_ns_) < tick_period_) continue;
    ticked_ns_ = MonoNs();
    tick_();
  }
  return failure_;
}

absl::Status EventLoop::RunFor(absl::Duration time) {
  Await("", time, [] { return false; }).IgnoreError();
  return failure_;
}

void EventLoop::Poll(absl::Duration timeout) {
  std::vector<pollfd> fds;
  for (const auto& [fd, callback] : watched_) fds.push_back({fd, POLLIN, 0});
  if (poll(fds.data(), fds.size(), PollTimeout(timeout)) <= 0) return;
  for (const pollfd& polled : fds) {
    const auto found = watched_.find(polled.fd);
    if (polled.revents == 0 || found == watched_.end()) continue;
    // A copy, because the callback may unwatch its own descriptor.
    const std::function<void()> on_readable = found->second;
    on_readable();
  }
}

}  // namespace vigil::process
