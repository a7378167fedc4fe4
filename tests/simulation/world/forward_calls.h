// ForwardCalls: the connections on which nodes send writes to their master.
//
// Each batch has a connection of its own, so a later one may arrive first. A connection may break.
// Then the sender learns of it, but not whether the request has arrived: it may be lost, or only
// its answer, or it may come later than the sender's next copy.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_FORWARD_CALLS_H_
#define VIGIL_TESTS_SIMULATION_WORLD_FORWARD_CALLS_H_

#include <functional>
#include <map>
#include <memory>
#include <utility>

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

 private:
  struct Connection {
    int from = 0;
    int to = 0;
    Answered answered;  // empty once it has had an error
  };
  using Shared = std::shared_ptr<Connection>;
  void Arrive(const Shared& connection, const ForwardBatch& batch);
  void Break(const Shared& connection);

  World& world_;
  std::map<int, ForwardHandler*> handlers_;
  // By master and sender. Its end stands for that of the earlier ones.
  std::map<std::pair<int, int>, Shared> newest_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_FORWARD_CALLS_H_
