// Subscribers: applications that watch changes, as vigil/internal/watch/change_stream.h delivers
// them. They move from node to node, and continue from the position where they stopped.
// ChangeCursor, the place in the log, is the real one, and so is the filter that selects their
// messages.
//
// Every second subscriber wants changes before they are committed. Half of them listen to all
// channels, and the others to one.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_SUBSCRIBERS_H_
#define VIGIL_TESTS_SIMULATION_WORLD_SUBSCRIBERS_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/checks/delivered_changes.h"
#include "tests/simulation/node/process.h"
#include "tests/simulation/world/world.h"
#include "vigil/internal/watch/change_cursor.h"

namespace vigil::simulation {

class Subscribers {
 public:
  Subscribers(World& world, std::vector<std::unique_ptr<Process>>& processes)
      : world_(world), processes_(processes) {}

  void Start(int subscribers);
  // Checks what all subscribers were told against the final log.
  void CheckAtEnd(const Branch& branch);
  uint64_t delivered() const { return delivered_; }
  uint64_t messages() const { return messages_; }

 private:
  struct Subscriber {
    bool uncommitted = false;
    std::string channels;  // their prefix
    size_t machine = 0;
    uint64_t process = 0;  // Process::starts() there; 0: not subscribed
    ChangeCursor cursor{Position{}};
    DeliveredChanges changes;
  };
  void Next(size_t nth);
  void Look(Subscriber& subscriber);
  bool Step(Subscriber& subscriber, Process& process);

  World& world_;
  std::vector<std::unique_ptr<Process>>& processes_;
  std::vector<Subscriber> subscribers_;
  uint64_t delivered_ = 0;
  uint64_t messages_ = 0;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_SUBSCRIBERS_H_
