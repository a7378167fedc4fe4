// ForwardCalls: the connections on which nodes send writes to their master.
//
// Each batch has a connection of its own, so a later one may arrive first. A connection may break.
// Then the sender learns of it, but not whether the request has arrived: it may be lost, or only
// its answer, or it may come later than the sender's next copy.
//
// With FaultProfile::silent_deaths, the sender's connections to a master may also die silently.
// The requests still arrive for a while, but all answers are lost. After that time the master has
// forgotten the connections, and the sender learns of their end only if it sends something.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_FORWARD_CALLS_H_
#define VIGIL_TESTS_SIMULATION_WORLD_FORWARD_CALLS_H_

#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "tests/simulation/world/world.h"
#include "vigil/internal/forward/forward_transport.h"

namespace vigil::simulation {

class ForwardCalls {
 public:
  // An error: the connection has broken.
  using Answered = std::function<void(absl::StatusOr<ForwardAnswer>)>;

  explicit ForwardCalls(World& world) : world_(world) {}

  // `handler`: the process on this machine; nullptr: none runs any more.
  void Listen(int machine, ForwardHandler* handler);
  // `answered` is called even if the sender has died by then.
  void Call(int from, int to, const ForwardBatch& batch, Answered answered);
  // As ForwardTransport::KeepAlive().
  void KeepAlive(int from, int to);

 private:
  struct Connection {
    int from = 0;
    int to = 0;
    Answered answered;  // empty once it has had an error
  };
  using Shared = std::shared_ptr<Connection>;
  // The master, and the sender.
  using Ends = std::pair<int, int>;
  struct HalfOpen {
    MonoTime forgotten_at;  // by the master
    std::vector<Shared> connections = {};
  };

  // Breaks the half-open connections between `ends`, if the master has forgotten them. Returns true
  // if it did.
  bool Reset(const Ends& ends);
  void Arrive(const Shared& connection, const ForwardBatch& batch);
  void Break(const Shared& connection);

  World& world_;
  std::map<int, ForwardHandler*> handlers_;
  // Its end stands for that of the earlier ones.
  std::map<Ends, Shared> newest_;
  std::map<Ends, HalfOpen> half_open_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_FORWARD_CALLS_H_
