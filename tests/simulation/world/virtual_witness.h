// VirtualWitness: a sentinel::Witness on a machine of its own. Now and then it restarts, and
// forgets everything, or loses a member.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_VIRTUAL_WITNESS_H_
#define VIGIL_TESTS_SIMULATION_WORLD_VIRTUAL_WITNESS_H_

#include <optional>

#include "sentinel/witness/witness.h"
#include "tests/simulation/world/calls.h"
#include "tests/simulation/world/world.h"

namespace vigil::simulation {

class VirtualWitness {
 public:
  VirtualWitness(World& world, Calls& calls) : world_(world), calls_(calls) {}

  void Restart();
  void InjectFault();

 private:
  static constexpr int kMachine = 20;

  void Step(const sentinel::Event& event);

  World& world_;
  Calls& calls_;
  std::optional<sentinel::Witness> core_;
  int starts_ = 0;
  MonoTime wake_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_VIRTUAL_WITNESS_H_
