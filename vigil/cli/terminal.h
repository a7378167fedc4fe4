// What the commands of vigil-cli print, and ask.
#ifndef VIGIL_CLI_TERMINAL_H_
#define VIGIL_CLI_TERMINAL_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "vigil/status.h"

namespace vigil::cli {

using Row = std::vector<std::string>;
// Aligns the columns. The last cell of a row may run over those that follow.
std::string Table(const std::vector<Row>& rows);

std::string Bytes(uint64_t bytes);   // "12.3 MiB"
std::string Clock(absl::Time time);  // local, with milliseconds
std::string JsonString(const std::string& text);
// With C's escapes, so that a key stays on its line and cannot steer the terminal.
std::string Printable(const std::string& bytes);
bool OutputIsTerminal();

// OK if `yes`, or if the user at a terminal agrees after reading `warning`.
absl::Status Confirm(const std::string& warning, bool yes);

// Shows progress on standard error: in place on a terminal, else once a second.
class ProgressLine {
 public:
  ~ProgressLine();
  void Show(const WorkStatus& work);

 private:
  absl::Time shown_ = absl::Now();
  bool in_place_ = false;
};

// The shortest text that reads back as `score`.
std::string ScoreText(double score);

}  // namespace vigil::cli

#endif  // VIGIL_CLI_TERMINAL_H_
