#include "examples/three_node_demo/interactive.h"

#include <unistd.h>

#include "absl/strings/str_cat.h"

namespace vigil::demo {

absl::StatusOr<std::unique_ptr<Console>> Console::Open() {
  termios before;
  if (tcgetattr(STDIN_FILENO, &before) != 0) {
    return absl::FailedPreconditionError("--interactive: stdin is not a terminal");
  }
  termios raw = before;
  // ISIG stays set, so that Ctrl-C remains a signal.
  raw.c_lflag &= ~static_cast<tcflag_t>(ICANON | ECHO);
  tcsetattr(STDIN_FILENO, TCSANOW, &raw);
  return std::unique_ptr<Console>(new Console(before));
}

Console::~Console() { tcsetattr(STDIN_FILENO, TCSANOW, &before_); }

absl::Status Interactive::Play() {
  screen_.Headline(
      absl::StrCat("keys: 1-", cluster_.size(),
                   " choose a node, then k kill, p pause, c continue, r restart; q quit"));
  cluster_.loop().Watch(STDIN_FILENO, [this] {
    char key;
    // If the terminal is gone, quit.
    Press(read(STDIN_FILENO, &key, 1) == 1 ? key : 'q');
  });
  const absl::Status status =
      cluster_.Await("key q", absl::InfiniteDuration(), [this] { return over_; });
  cluster_.loop().Unwatch(STDIN_FILENO);
  return status;
}

void Interactive::Say(const std::string& text) { screen_.Event(absl::StrCat("you  ", text)); }

void Interactive::Press(char key) {
  if (key >= '1' && key < '1' + cluster_.size()) {
    chosen_ = key - '1';
    Say("node " + cluster_.at(chosen_).name);
  } else if (key == 'q') {
    over_ = true;
  } else {
    Act(key);
  }
}

void Interactive::Act(char letter) {
  const process::SupervisedNode& member = cluster_.at(chosen_);
  const bool runs = member.child != nullptr && !member.exiting();
  const bool is_master = cluster_.master() == chosen_;
  if (letter == 'k' && runs) {
    Say("kill " + member.name);
    if (is_master) cluster_.MarkFault({chosen_});
    cluster_.Kill(chosen_);
  } else if (letter == 'p' && runs && !member.paused) {
    Say("pause " + member.name);
    if (is_master) cluster_.MarkFault({chosen_});
    cluster_.Pause(chosen_);
  } else if (letter == 'c' && member.paused) {
    Say("continue " + member.name);
    cluster_.Resume(chosen_);
  } else if (letter == 'r' && member.child == nullptr) {
    Say("restart " + member.name);
    if (absl::Status s = cluster_.Start(chosen_); !s.ok()) Say(s.ToString());
  } else {
    Say(absl::StrCat("not now: ", std::string(1, letter), " for ", member.name));
  }
}

}  // namespace vigil::demo
