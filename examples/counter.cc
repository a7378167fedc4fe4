// Three processes draw numbers from one replicated counter. Start each in a terminal of its own,
// then kill and restart any of them: the other two go on, and no number is printed twice.
//
//   counter a|b|c [ADDRESS_A ADDRESS_B ADDRESS_C]
//
// Each keeps its data in ./counter-NAME.
#include <vigil/vigil.h>

#include <chrono>
#include <iostream>
#include <thread>

int main(int argc, char** argv) {
  if (argc != 2 && argc != 5) {
    std::cerr << "usage: counter a|b|c [ADDRESS_A ADDRESS_B ADDRESS_C]\n";
    return 2;
  }
  vigil::Options options;
  options.group = "counter";
  options.node_id = argv[1];
  options.members = {{"a", argc == 5 ? argv[2] : "127.0.0.1:7001"},
                     {"b", argc == 5 ? argv[3] : "127.0.0.1:7002"},
                     {"c", argc == 5 ? argv[4] : "127.0.0.1:7003"}};
  options.data_dir = "counter-" + options.node_id;
  auto opened = vigil::Node::Open(options);
  if (!opened.ok()) {
    std::cerr << opened.status() << "\n";
    return 1;
  }
  vigil::Node& node = **opened;
  // A new member can take over only once it has caught up with the others.
  while (!node.WaitUntilReady().ok()) std::cerr << "waiting for the group\n";

  for (;;) {
    // The same call on every node: a replica forwards it to the master.
    auto next = node.Increment("tickets");
    if (next.ok()) {
      std::cout << "ticket " << next->value << " (master " << node.role().master << ")"
                << std::endl;
    } else if (absl::IsUnavailable(next.status())) {
      // No master, or no quorum. Nothing was applied.
      std::cerr << "trying again: " << next.status() << "\n";
    } else if (absl::IsDeadlineExceeded(next.status())) {
      // The increment may have been applied. Then its number stays unused.
      std::cerr << "outcome unknown: " << next.status() << "\n";
    } else {
      std::cerr << next.status() << "\n";
      return 1;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(500));
  }
}
