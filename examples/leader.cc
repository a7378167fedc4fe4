// A job for the leader alone. If every process of a group (see counter.cc) runs this, one of them
// ticks. When it ends or dies, the next one takes over.
#include <vigil/vigil.h>

#include <iostream>
#include <thread>

absl::Status Run(vigil::Store& store) {
  return vigil::LeaderElection(store, "cron").WhileLeader([](std::stop_token stop, uint64_t) {
    for (int tick = 1; tick <= 3 && !stop.stop_requested(); ++tick) {
      std::cout << "tick " << tick << std::endl;
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
  });
}

int main() {
  auto node = vigil::Node::Open({});
  const absl::Status status = node.ok() ? Run(**node) : node.status();
  if (!status.ok()) std::cerr << status << "\n";
  return status.ok() ? 0 : 1;
}
