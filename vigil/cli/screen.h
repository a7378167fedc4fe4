// Screen: the terminal, for a command that draws it again and again. While it exists, keys
// are read as they are typed. If the output is no terminal, it has no bounds, and pictures
// follow each other.
#ifndef VIGIL_CLI_SCREEN_H_
#define VIGIL_CLI_SCREEN_H_

#include <termios.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/time/time.h"

namespace vigil::cli {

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

#endif  // VIGIL_CLI_SCREEN_H_
