// What the commands of vigil-cli print, and ask.
#ifndef VIGIL_CLI_TERMINAL_H_
#define VIGIL_CLI_TERMINAL_H_

#include <termios.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "engine/concurrency/clock.h"
#include "vigil/internal/dashboard/survey.h"
#include "vigil/status.h"

namespace vigil::cli {

using Row = std::vector<std::string>;
// Aligns the columns. The last cell of a row may run over those that follow.
std::string Table(const std::vector<Row>& rows);

using dashboard::Bytes;
std::string Clock(absl::Time time);  // local, with milliseconds
// With C's escapes, so that a key stays on its line and cannot steer the terminal.
std::string Printable(const std::string& bytes);
bool OutputIsTerminal();

// The one of `names` that `typed` most likely stands for. Empty: none is like it.
std::string Nearest(const std::string& typed, const std::vector<std::string>& names);

// OK if `yes`, or if the user at a terminal agrees after reading `warning`.
absl::Status Confirm(const std::string& warning, bool yes);

// Shows progress on standard error: in place on a terminal, else once a second.
class ProgressLine {
 public:
  ~ProgressLine();
  void Show(const TaskStatus& work);

 private:
  absl::Time shown_ = SteadyNow();
  bool in_place_ = false;
};

// The shortest text that reads back as `score`.
std::string ScoreText(double score);

// Screen: the terminal, for a command that draws it again and again. While it exists, keys
// are read as they are typed. If the output is no terminal, it has no bounds, and pictures
// follow each other.
class Screen {
 public:
  struct Size {
    size_t columns = SIZE_MAX;
    size_t rows = SIZE_MAX;
  };

  Screen();
  ~Screen();
  Screen(const Screen&) = delete;
  Screen& operator=(const Screen&) = delete;

  Size size() const;
  // Replaces the last picture. What does not fit is cut off, so nothing wraps or scrolls.
  void Draw(const std::string& picture) const;
  // False: the user has typed q, or a signal asks the process to end.
  bool Wait(absl::Duration time) const;

 private:
  std::optional<termios> saved_;  // nullopt: keys are not read
};

}  // namespace vigil::cli

#endif  // VIGIL_CLI_TERMINAL_H_
