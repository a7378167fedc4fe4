// Healing: the end of a run, without new faults, and with an operator who does only what
// docs/recovery.md asks for. It demands invariant 5 of protocol.md.
//
//   minority_stays_down   the others must take a write without it, if the
//                         protocol promises that
//   majority_is_lost      the operator recovers the group from the survivors. The
//                         lost members go on among themselves, then return, must
//                         be refused, and are emptied and added again
//   always                all run, are level, and can write
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_HEALING_H_
#define VIGIL_TESTS_SIMULATION_WORLD_HEALING_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "tests/simulation/node/process.h"
#include "tests/simulation/world/clients.h"
#include "tests/simulation/world/world.h"

namespace vigil::simulation {

class Healing {
 public:
  Healing(World& world, std::vector<std::unique_ptr<Process>>& processes, Clients& clients)
      : world_(world), processes_(processes), clients_(clients) {}

  // Tells World::checks what is wrong.
  void Run();

 private:
  using Machines = uint32_t;  // a bit for each

  void HealWithoutAMinority();
  bool OthersMustHeal() const;
  void LoseAMajority();
  bool Recover();
  void BringBackTheLost();
  void Operate();

  void KeepDown(int members);
  void StartTheOthers();
  void RunFor(absl::Duration d);
  // Fails with `otherwise` unless `done` becomes true in time.
  bool Await(const char* otherwise, absl::FunctionRef<bool()> done);
  bool AwaitWrite();
  // Forwards one write from each node. Fails unless the master answers all of them in time.
  bool AwaitForwardedWrites();
  bool IsDown(const Process& process) const { return down_ >> process.machine() & 1; }
  // The settled master of the highest epoch, not among `down_`; nullptr: none.
  Process* Master() const;

  World& world_;
  std::vector<std::unique_ptr<Process>>& processes_;
  Clients& clients_;
  Machines down_ = 0;
  bool recovered_ = false;
  Position written_;  // by the last AwaitWrite
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_HEALING_H_
