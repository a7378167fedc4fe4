// Screen: shows one line for each node, and the events below.
//
// On a terminal the picture is redrawn in place. Elsewhere lines are appended, so that a log tells
// the same story; the table of the nodes once a second, and when a node changes.
#ifndef VIGIL_EXAMPLES_THREE_NODE_DEMO_SCREEN_H_
#define VIGIL_EXAMPLES_THREE_NODE_DEMO_SCREEN_H_

#include <cstdint>
#include <deque>
#include <string>
#include <vector>

namespace vigil::demo {

struct NodeRow {
  std::string name;
  std::string role;
  uint64_t epoch = 0;
  uint64_t index = 0;
  uint64_t lag = 0;
  std::string state;
  uint64_t reads_per_second = 0;
  uint64_t writes_per_second = 0;
};

// A heading and one line for each row, in columns.
std::vector<std::string> RenderTable(const std::vector<NodeRow>& rows);

class Screen {
 public:
  // Writes to stdout; redraws if that is a terminal and `plain` is false.
  explicit Screen(bool plain);

  // Shows what the demo does at the moment.
  void Headline(const std::string& text);

  // Shows an event, with the time since the start.
  void Event(const std::string& text);

  // Shows the nodes. Call it often; it decides when to draw.
  void Nodes(const std::vector<NodeRow>& rows);

  // Draws the nodes for the last time, before they are closed.
  void Finish(const std::vector<NodeRow>& rows);

 private:
  void Print(const std::string& line);
  void Redraw(const std::vector<NodeRow>& rows);
  std::string Stamped(const std::string& text) const;

  const bool redraws_;
  const int64_t start_ns_;
  std::string headline_;
  std::deque<std::string> events_;  // the latest
  size_t lines_drawn_ = 0;          // of the picture on the terminal
  int64_t drawn_ns_ = 0;
  bool finished_ = false;
  std::string drawn_states_;  // if these change, append a new table
};

}  // namespace vigil::demo

#endif  // VIGIL_EXAMPLES_THREE_NODE_DEMO_SCREEN_H_
