// Output formatting and user prompts for the commands of vigil-cli.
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
#include "engine/base/escaping.h"
#include "engine/concurrency/clock.h"
#include "vigil/internal/dashboard/survey.h"
#include "vigil/status.h"

namespace vigil::cli {

using Row = std::vector<std::string>;
// Formats `rows` with aligned columns. The last cell of a short row may extend into the following
// columns.
std::string Table(const std::vector<Row>& rows);

using dashboard::Bytes;
std::string Clock(absl::Time time);  // Formats the local date and time, with milliseconds.
bool OutputIsTerminal();

// Returns the entry of `names` that is most similar to `typed`, or an empty string if none is
// similar.
std::string Nearest(const std::string& typed, const std::vector<std::string>& names);

// Returns the bytes that Printable() shows as `shown`. Returns nullopt if `shown` has no escapes, or
// is not a result of Printable().
std::optional<std::string> BytesShownAs(const std::string& shown);

// Returns OK if `yes` is true, or if the user at a terminal agrees after reading `warning`.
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

// Returns the shortest text that parses back to `score`.
std::string ScoreText(double score);

// Screen: controls the terminal for a command that redraws it repeatedly. While a Screen exists,
// key presses are read as they are typed. If the output is not a terminal, the size is unlimited
// and frames are printed one after the other.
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
  // Waits for `time`. Returns false if the user has typed q, or a signal asks the process to end.
  bool Wait(absl::Duration time) const;

 private:
  // The terminal mode to restore. nullopt if the keyboard is not read.
  std::optional<termios> saved_;
};

}  // namespace vigil::cli

#endif  // VIGIL_CLI_TERMINAL_H_
