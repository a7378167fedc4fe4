// ForwardCalls: the connections on which nodes send writes to their master.
//
// Each call has a connection of its own, so a later one may arrive first. A
// connection may break. Then the sender learns of it, but not whether the
// request has arrived: it may be lost, or only its answer, or it may come later
// than the sender's next copy.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_FORWARD_CALLS_H_
#define VIGIL_TESTS_SIMULATION_WORLD_FORWARD_CALLS_H_

#include <cstdint>
#include <map>

#include "tests/simulation/world/world.h"
#include "vigil/internal/forward/forward_transport.h"

namespace vigil::simulation {

class ForwardCalls {
 public:
  using Answered = ForwardTransport::Answered;

  explicit ForwardCalls(World& world) : world_(world) {}

  // `handler`: the process on this machine; nullptr: none runs any more.
  void Listen(int machine, ForwardHandler* handler);
  // `answered` is called once, even if the sender has died by then.
  void Call(int from, int to, const ForwardRequest& request, Answered answered);

 private:
  struct Waiting {
    int to = 0;
    Answered answered;
  };
  void Arrive(uint64_t id, int from, int to, const ForwardRequest& request);
  void Break(uint64_t id);
  void Finish(uint64_t id, absl::StatusOr<ForwardReply> answer);

  World& world_;
  std::map<int, ForwardHandler*> handlers_;
  std::map<uint64_t, Waiting> waiting_;
  uint64_t called_ = 0;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_FORWARD_CALLS_H_
