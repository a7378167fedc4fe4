// Interactive: lets the user cause the faults. A digit chooses a node, and a letter acts on it: k
// kill, p pause, c continue, r restart. q quits.
#ifndef VIGIL_EXAMPLES_THREE_NODE_DEMO_INTERACTIVE_H_
#define VIGIL_EXAMPLES_THREE_NODE_DEMO_INTERACTIVE_H_

#include <termios.h>

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "examples/three_node_demo/cluster.h"
#include "examples/three_node_demo/screen.h"

namespace vigil::demo {

// The keyboard of the terminal, key by key and without echo, until the destructor restores the
// terminal.
class Console {
 public:
  // kFailedPrecondition: stdin is not a terminal.
  static absl::StatusOr<std::unique_ptr<Console>> Open();
  ~Console();
  Console(const Console&) = delete;
  Console& operator=(const Console&) = delete;

 private:
  explicit Console(const termios& before) : before_(before) {}

  const termios before_;
};

class Interactive {
 public:
  // Both must outlive this object. REQUIRES: a Console is open.
  Interactive(Cluster& cluster, Screen& screen) : cluster_(cluster), screen_(screen) {}

  // Returns when q was pressed.
  absl::Status Play();

 private:
  void Press(char key);
  void Act(char letter);
  void Say(const std::string& text);

  Cluster& cluster_;
  Screen& screen_;
  int chosen_ = 0;
  bool over_ = false;
};

}  // namespace vigil::demo

#endif  // VIGIL_EXAMPLES_THREE_NODE_DEMO_INTERACTIVE_H_
