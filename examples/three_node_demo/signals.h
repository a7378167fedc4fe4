// Signals: delivers the signals that end this process through a file
// descriptor, so that the program ends in the ordinary way: destructors run,
// and nothing is left.
#ifndef VIGIL_EXAMPLES_THREE_NODE_DEMO_SIGNALS_H_
#define VIGIL_EXAMPLES_THREE_NODE_DEMO_SIGNALS_H_

#include <string>

#include "tests/support/process/unique_fd.h"

namespace vigil::demo {

class Signals {
 public:
  // Blocks SIGINT, SIGTERM, SIGHUP and SIGQUIT in the calling thread, which
  // must be the only one, and ignores SIGPIPE.
  Signals();

  int fd() const { return fd_.get(); }

  // Returns the name of a signal that has come. REQUIRES: fd() is readable.
  std::string Take();

 private:
  UniqueFd fd_;
};

}  // namespace vigil::demo

#endif  // VIGIL_EXAMPLES_THREE_NODE_DEMO_SIGNALS_H_
