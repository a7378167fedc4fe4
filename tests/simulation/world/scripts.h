// Scripts: directed tests. Each is a sequence of faults that chance rarely finds. It waits for
// states, never for moments, so every seed goes through it; the seed varies the timing. The clients
// write meanwhile, and the run heals and is checked like any other.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_SCRIPTS_H_
#define VIGIL_TESTS_SIMULATION_WORLD_SCRIPTS_H_

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "tests/simulation/node/process.h"
#include "tests/simulation/world/clients.h"
#include "tests/simulation/world/virtual_witness.h"
#include "tests/simulation/world/world.h"

namespace vigil::simulation {

class Scripts {
 public:
  Scripts(World& world, std::vector<std::unique_ptr<Process>>& processes, Clients& clients,
          std::deque<VirtualWitness>& witnesses)
      : world_(world), processes_(processes), clients_(clients), witnesses_(witnesses) {}

  // Plays FaultProfile::script. Tells World::checks what is wrong.
  void Play();

 private:
  using Side = std::vector<Process*>;

  void MissChanges(Process& master);
  void OutdateLists(Process& master);
  void TakeOverStale(Process& master);
  void FailOverAPair(Process& master);
  void JudgeByWitnesses(Process& master);
  bool RestartAhead(Process& master);
  void LoseTwoInTurn(Process& master);
  void TakeOverAstray(Process& master);
  void RestartInOrder();
  void RestartRemoved(Process& first);
  void CopyDirectory();
  void ReturnAsFounder(Process& founder);
  bool GrowFrom(Process& founder);
  void ScaleDown();
  void CutPowerOfMixedGroup();
  void CheckQuorum(Process& master);
  void MissEpochs(Process& master);
  void ChangeAlone(Process& master);
  void CopyLong(Process& master);
  void LoseMasterInSyncs(Process& master);
  void OutrunTheLastReplica(Process& master);
  void ReplaceGrayMasters(Process& master);
  // Fills two thirds of the memory limit. Returns a position that all nodes hold.
  Position FillMemory(Process& master);
  // Writes until the master's log no longer reaches back to its present end.
  void OverfillLog(Process& master);
  void UpgradeInTurn(Process& master);
  bool ChangeLimitsInTurn();
  void FollowOverFailovers(Process& first);
  void FailOverUnderCaches(Process& first);
  void ReadCachesBesideAFault(Process& master);
  void ReuseIndexOfEntry(Process& master);
  void BreakReplica(Process& replica, Process& master);
  void FailPromotion();
  void ChangeMode(Process& master);
  void ReturnAhead(Process& master);
  void Damage(Process& master);
  bool DamageAMinority();
  bool DamageAMajority();
  bool CopyDamage();
  bool DamageFiles();
  bool AwaitHealthyCopies();

  // The member that comes `steps` after `process`, among the founders.
  Process& After(const Process& process, int steps) const;
  Side All() const;
  // From now on `side` reaches only itself, and the others only each other.
  void Isolate(const Side& side);
  void Wipe(const Side& side);  // and start them again
  // False: the master has refused.
  bool TryToAdd(Process& master, const std::string& name);
  bool AddMember(Process& master, const std::string& name);
  bool AddReaders(Process& master);
  // Restarts `other` with `join`, cuts `stale` off, adds d and e, and writes.
  bool GrowWithout(Process& master, Process& other, Process& stale);
  // The master that has committed a quorum write on `side`; nullptr: none did.
  Process* AwaitWrite(const Side& side);
  // Waits until `master` takes a write that needs no quorum, and returns its position.
  Position AwaitWeakWrite(Process& master);
  // Starts all, and mends the network. Returns the master once all are level members, and have
  // `kept`.
  Process* Merge(const Position& kept);
  // Fails with `otherwise` unless `done` becomes true in time. Asks every `period`.
  bool Await(const char* otherwise, absl::FunctionRef<bool()> done,
             absl::Duration period = absl::Milliseconds(10));
  void RunFor(absl::Duration d);

  World& world_;
  std::vector<std::unique_ptr<Process>>& processes_;
  Clients& clients_;
  std::deque<VirtualWitness>& witnesses_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_SCRIPTS_H_
