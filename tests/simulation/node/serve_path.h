// ServePath: runs the product's ForwardedAttempt without threads, as ForwardServer does, and
// reports to the checks what it applies.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_NODE_SERVE_PATH_H_
#define VIGIL_TESTS_SIMULATION_NODE_SERVE_PATH_H_

#include <optional>

#include "engine/engine.h"
#include "tests/simulation/node/host.h"
#include "tests/simulation/node/member.h"
#include "tests/simulation/node/write_path.h"
#include "tests/simulation/world/node_clock.h"
#include "tests/simulation/world/world.h"
#include "vigil/internal/forward/attached_answers.h"
#include "vigil/internal/forward/forward_transport.h"
#include "vigil/internal/forward/forwarded_attempt.h"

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

  // REQUIRES: each command is an Append, a Publish, or the batch of an Update.
  void Serve(const ForwardBatch& batch, Respond respond) override;

 private:
  void Apply(const ForwardBatch& batch, const Respond& respond);
  // Nullopt: the reply waits for its Ack, and then goes to `respond`.
  std::optional<ForwardReply> Apply(const ForwardRequest& request, bool completes_quorum,
                                    const Respond& respond);
  void OnApplied(Operation op, const Written& written);

  const Surroundings with_;
  AttachedAnswers attached_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_NODE_SERVE_PATH_H_
