#include "vigil/cli/terminal.h"

#include <poll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <charconv>
#include <csignal>
#include <iostream>
#include <numeric>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "engine/concurrency/clock.h"

namespace vigil::cli {
namespace {

std::atomic<bool> screen_interrupted = false;

// Returns the Levenshtein distance, keeping only one row of the matrix.
size_t EditDistance(const std::string& from, const std::string& to) {
  std::vector<size_t> row(to.size() + 1);
  std::iota(row.begin(), row.end(), 0);
  for (const char c : from) {
    size_t diagonal = row[0]++;
    for (size_t i = 1; i < row.size(); ++i) {
      const size_t replaced = std::exchange(diagonal, row[i]) + (c != to[i - 1]);
      row[i] = std::min({replaced, row[i] + 1, row[i - 1] + 1});
    }
  }
  return row.back();
}

bool ContinuesCharacter(char byte) { return (byte & 0xC0) == 0x80; }

// Counts each character of the UTF-8 `text` as one column.
size_t WidthOf(const std::string& text) {
  return text.size() - std::ranges::count_if(text, ContinuesCharacter);
}

}  // namespace

std::string Table(const std::vector<Row>& rows) {
  std::vector<size_t> widths;
  for (const Row& row : rows) {
    widths.resize(std::max(widths.size(), row.size()));
    for (size_t i = 0; i + 1 < row.size(); ++i) widths[i] = std::max(widths[i], WidthOf(row[i]));
  }
  std::string text;
  for (const Row& row : rows) {
    for (size_t i = 0; i < row.size(); ++i) {
      text += row[i];
      if (i + 1 < row.size()) text.append(widths[i] - WidthOf(row[i]) + 2, ' ');
    }
    text.erase(text.find_last_not_of(' ') + 1);
    text += '\n';
  }
  return text;
}

std::string Clock(absl::Time time) {
  return absl::FormatTime("%Y-%m-%d %H:%M:%E3S", time, absl::LocalTimeZone());
}

bool OutputIsTerminal() { return isatty(STDOUT_FILENO) == 1; }

std::string Nearest(const std::string& typed, const std::vector<std::string>& names) {
  std::string nearest;
  size_t least = 3;  // Accept up to two edits, which covers two swapped letters.
  for (const std::string& name : names) {
    const size_t edits = EditDistance(typed, name);
    if (edits >= least) continue;
    least = edits;
    nearest = name;
  }
  return nearest;
}

std::optional<std::string> BytesShownAs(const std::string& shown) {
  std::string bytes;
  if (!absl::CUnescape(shown, &bytes) || bytes == shown || Printable(bytes) != shown)
    return std::nullopt;
  return bytes;
}

absl::Status Confirm(const std::string& warning, bool yes) {
  if (yes) return absl::OkStatus();
  if (isatty(STDIN_FILENO) != 1)
    return absl::InvalidArgumentError(warning + " Nothing was changed; add --yes to go ahead");
  std::cerr << warning << " Go ahead? [y/N] ";
  std::string answer;
  std::getline(std::cin, answer);
  if (answer == "y" || answer == "yes") return absl::OkStatus();
  return absl::CancelledError("nothing was changed");
}

ProgressLine::~ProgressLine() {
  if (in_place_) std::cerr << "\r\033[K";
}

void ProgressLine::Show(const TaskStatus& work) {
  in_place_ = isatty(STDERR_FILENO) == 1;
  if (!in_place_ && SteadyNow() - shown_ < absl::Seconds(1)) return;
  shown_ = SteadyNow();
  std::string line = absl::StrCat(work.what, ": ", Bytes(work.bytes));
  if (work.total_bytes != 0) absl::StrAppend(&line, " of ", Bytes(work.total_bytes));
  if (work.eta != absl::InfiniteDuration())
    absl::StrAppend(&line, ", ", absl::FormatDuration(absl::Ceil(work.eta, absl::Seconds(1))),
                    " left");
  std::cerr << (in_place_ ? "\r" + line + "\033[K" : line + "\n");
}

std::string ScoreText(double score) {
  char text[32];
  return std::string(text, std::to_chars(text, text + sizeof text, score).ptr);
}

Screen::Screen() {
  termios mode{};
  // Leave the terminal alone in a background job, which would be suspended for changing the
  // terminal mode.
  if (!OutputIsTerminal() || tcgetpgrp(STDIN_FILENO) != getpgrp() ||
      tcgetattr(STDIN_FILENO, &mode) != 0)
    return;
  saved_ = mode;
  // Catch the signals that end the process, and disable Ctrl-Z, so that the destructor can restore
  // the terminal's echo.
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
  if (window.ws_col == 0 || window.ws_row == 0) return {80, 24};  // The size is unknown.
  return {window.ws_col, window.ws_row};
}

void Screen::Draw(const std::string& picture) const {
  if (!OutputIsTerminal()) {
    std::cout << picture << std::endl;
    return;
  }
  const Size bounds = size();
  std::vector<std::string> lines = absl::StrSplit(absl::StripSuffix(picture, "\n"), '\n');
  lines.resize(std::min(lines.size(), bounds.rows));
  for (std::string& line : lines) {
    line = EscapeControls(line);
    // No character takes more columns than bytes, so a line that is cut by its bytes fits.
    if (line.size() <= bounds.columns) continue;
    size_t end = bounds.columns - 1;
    while (ContinuesCharacter(line[end])) --end;
    line = line.substr(0, end) + ">";
  }
  std::cout << "\033[H\033[J" + absl::StrJoin(lines, "\n") << std::flush;
}

bool Screen::Wait(absl::Duration time) const {
  const MonoTime end = SystemClock().Mono() + time;
  for (; time > absl::ZeroDuration() && !screen_interrupted; time = end - SystemClock().Mono()) {
    // Poll in short slices, because a signal may be delivered to another thread and not interrupt
    // ppoll.
    const timespec slice = absl::ToTimespec(std::min(time, absl::Milliseconds(100)));
    pollfd keyboard{.fd = saved_ ? STDIN_FILENO : -1, .events = POLLIN};
    if (ppoll(&keyboard, 1, &slice, nullptr) != 1) continue;
    char key = 0;
    if (read(STDIN_FILENO, &key, 1) != 1 || key == 'q') return false;
  }
  return !screen_interrupted;
}

}  // namespace vigil::cli
