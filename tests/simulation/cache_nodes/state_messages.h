// StateMessages: each pod publishes messages, and receives those that its group has committed.
//
//   - A message has one place in the log of one group. So none is delivered twice, or in another group.
//   - A pod that passes the place of an acknowledged message receives that message.
//
// Like MessageRelay, a subscriber begins anew with each inner node. Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_CACHE_NODES_STATE_MESSAGES_H_
#define VIGIL_TESTS_SIMULATION_CACHE_NODES_STATE_MESSAGES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "tests/simulation/cache_nodes/pod.h"

namespace vigil::simulation {

class StateMessages {
 public:
  StateMessages(World& world, std::function<void(const std::string&)> fail)
      : world_(world), fail_(std::move(fail)) {}

  void Publish(Pod& pod);
  // Delivers what the pod's node has committed since the last call.
  void Receive(Pod& pod);

 private:
  using Place = std::pair<Lineage, uint64_t>;
  struct Subscriber {
    uint64_t inner_node = 0;  // Process::starts()
    uint64_t next = 0;
  };

  // Records that the message `text` is at `place`, where "" stands for no message.
  void Note(const Place& place, const std::string& text);

  World& world_;
  const std::function<void(const std::string&)> fail_;
  uint64_t published_ = 0;
  std::map<Place, std::string> texts_;
  std::map<std::string, Place> places_;
  std::map<const Pod*, Subscriber> subscribers_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CACHE_NODES_STATE_MESSAGES_H_
