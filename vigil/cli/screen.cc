#include "vigil/cli/screen.h"

#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <csignal>
#include <iostream>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "engine/base/clock.h"
#include "vigil/cli/terminal.h"

namespace vigil::cli {
namespace {

std::atomic<bool> screen_interrupted = false;

}  // namespace

Screen::Screen() {
  termios mode{};
  // A job in the background would be stopped for touching the keyboard.
  if (!OutputIsTerminal() || tcgetpgrp(STDIN_FILENO) != getpgrp() ||
      tcgetattr(STDIN_FILENO, &mode) != 0)
    return;
  saved_ = mode;
  // No signal may leave the shell with a terminal that does not echo.
  for (const int number : {SIGINT, SIGQUIT, SIGTERM})
    std::signal(number, [](int) { screen_interrupted = true; });
  mode.c_cc[VSUSP] = _POSIX_VDISABLE;
  mode.c_lflag &= ~(ICANON | ECHO);
  mode.c_cc[VMIN] = 1;
  tcsetattr(STDIN_FILENO, TCSANOW, &mode);
}

Screen::~Screen() {
  if (saved_) tcsetattr(STDIN_FILENO, TCSANOW, &*saved_);
  if (OutputIsTerminal()) std::cout << "\n";
}

Screen::Size Screen::size() const {
  winsize window{};
  if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &window) != 0) return {};
  if (window.ws_col == 0 || window.ws_row == 0) return {80, 24};  // not told
  return {window.ws_col, window.ws_row};
}

void Screen::Draw(const std::string& picture) const {
  if (!OutputIsTerminal()) {
    std::cout << picture << std::endl;
    return;
  }
  const Size bounds = size();
  std::vector<std::string> lines =
      absl::StrSplit(absl::StripSuffix(picture, "\n"), '\n');
  lines.resize(std::min(lines.size(), bounds.rows));
  for (std::string& line : lines) {
    // So that each byte takes one column.
    std::ranges::replace_if(
        line, [](char c) { return !absl::ascii_isprint(c); }, '?');
    if (line.size() > bounds.columns)
      line = line.substr(0, bounds.columns - 1) + ">";
  }
  std::cout << "\033[H\033[J" + absl::StrJoin(lines, "\n") << std::flush;
}

bool Screen::Wait(absl::Duration time) const {
  const MonoTime end = SystemClock().Mono() + time;
  for (; time > absl::ZeroDuration() && !screen_interrupted;
       time = end - SystemClock().Mono()) {
    // In slices, since another thread may get the signal.
    const timespec slice =
        absl::ToTimespec(std::min(time, absl::Milliseconds(100)));
    pollfd keyboard{.fd = saved_ ? STDIN_FILENO : -1, .events = POLLIN};
    if (ppoll(&keyboard, 1, &slice, nullptr) != 1) continue;
    char key = 0;
    if (read(STDIN_FILENO, &key, 1) != 1 || key == 'q') return false;
  }
  return !screen_interrupted;
}

}  // namespace vigil::cli
