// RogueLeaders: leaders of failovers that nobody elected, as if the sentinels' votes had gone
// wrong. The members alone must keep the data safe from them.
//
// Several run at once, some with the same epoch number. They stall, give up at any point, and fence
// members that need no failover. Their requests pass through partitions, but are lost, repeated,
// late and out of order. Each obeys only the rules for Promote: one in its epoch, to the member
// that replica_selection.h chooses.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_ROGUE_LEADERS_H_
#define VIGIL_TESTS_SIMULATION_WORLD_ROGUE_LEADERS_H_

#include <functional>
#include <memory>
#include <vector>

#include "tests/simulation/node/process.h"
#include "tests/simulation/world/world.h"

namespace vigil::simulation {

class RogueLeaders {
 public:
  RogueLeaders(World& world, const std::vector<std::unique_ptr<Process>>& processes)
      : world_(world), processes_(processes) {}

  // Starts one more. All end when the healing phase begins.
  void Start();

 private:
  struct Leader;
  void Lead(const std::shared_ptr<Leader>& leader, uint64_t rounds_left);
  bool TryPromote(const std::shared_ptr<Leader>& leader);
  void Send(Process& to, const std::function<void(Member&)>& request);
  absl::Duration Delay();

  World& world_;
  const std::vector<std::unique_ptr<Process>>& processes_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_ROGUE_LEADERS_H_
