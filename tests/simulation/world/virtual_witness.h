// VirtualWitness: a sentinel::WitnessCore with links of its own. Witness N shares the host of node N,
// and so sees when that node's port is vacant. Now and then it restarts, and forgets everything, or
// loses a member.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_VIRTUAL_WITNESS_H_
#define VIGIL_TESTS_SIMULATION_WORLD_VIRTUAL_WITNESS_H_

#include <optional>
#include <string>
#include <vector>

#include "sentinel/witness/witness_core.h"
#include "tests/simulation/world/calls.h"
#include "tests/simulation/world/world.h"

namespace vigil::simulation {

class VirtualWitness {
 public:
  VirtualWitness(World& world, Calls& calls, int number)
      : world_(world), calls_(calls), machine_(kFirstMachine + number) {}

  void Restart();
  // `addresses`: of the nodes that its file names, the master first. WitnessCore describes
  // `outage`.
  void RestartWith(std::vector<std::string> addresses, absl::Duration outage = {});
  void InjectFault();
  void ForceFailover();
  void Lose(int machine) { world_.network.Cut(machine_, machine); }
  int machine() const { return machine_; }
  // Whether it watches an address at which a member is now.
  bool KnowsAnAddress() const;
  WitnessReport report() const { return core_->report(); }
  std::string master() const { return core_->report().master; }

 private:
  static constexpr int kFirstMachine = 20;

  void Step(const sentinel::Event& event);

  World& world_;
  Calls& calls_;
  const int machine_;
  std::optional<sentinel::WitnessCore> core_;
  int starts_ = 0;
  MonoTime wake_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_VIRTUAL_WITNESS_H_
