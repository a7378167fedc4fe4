// ServePath: a single-threaded replacement for vigil/forward/forward_server.h. It
// applies the writes that other nodes have forwarded. ForwardedAttempt, which
// recognises a write that was applied before, is the real one.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_NODE_SERVE_PATH_H_
#define VIGIL_TESTS_SIMULATION_NODE_SERVE_PATH_H_

#include <memory>

#include "engine/engine.h"
#include "tests/simulation/node/host.h"
#include "tests/simulation/node/member.h"
#include "tests/simulation/node/write_path.h"
#include "tests/simulation/world/node_clock.h"
#include "tests/simulation/world/world.h"
#include "vigil/forward/forward_transport.h"
#include "vigil/forward/forwarded_attempt.h"

namespace vigil::simulation {

class ServePath final : public ForwardHandler {
 public:
  struct Surroundings {
    World& world;
    Host& host;
    engine::Engine& engine;
    Member& member;
    WritePath& writes;
    const NodeClock& clock;
  };
  explicit ServePath(const Surroundings& surroundings) : with_(surroundings) {}

  // REQUIRES: the command is an Append.
  void Serve(const ForwardRequest& request, Answer answer) override;

 private:
  struct Copy {
    ForwardRequest request;
    Answer answer;
    ForwardedAttempt served;
  };
  using Shared = std::shared_ptr<Copy>;

  void Do(const Shared& copy);
  absl::Status Apply(const Shared& copy, engine::DedupEntry& note);
  void Complete(Copy& copy, const absl::StatusOr<Receipt>& receipt);

  const Surroundings with_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_NODE_SERVE_PATH_H_
