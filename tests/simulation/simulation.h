// Simulation: one run of a whole group, from one seed.
//
// In the safety phase every fault may happen that the FaultProfile allows. In the healing phase
// there are no more faults, and the group must settle in bounded time (invariant 5 of protocol.md).
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_SIMULATION_H_
#define VIGIL_TESTS_SIMULATION_SIMULATION_H_

#include <cstdint>
#include <cstdio>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/node/process.h"
#include "tests/simulation/world/cache_clients.h"
#include "tests/simulation/world/calls.h"
#include "tests/simulation/world/clients.h"
#include "tests/simulation/world/collection_clients.h"
#include "tests/simulation/world/forward_calls.h"
#include "tests/simulation/world/guard_clients.h"
#include "tests/simulation/world/plain_reads.h"
#include "tests/simulation/world/recipe_clients.h"
#include "tests/simulation/world/rogue_leaders.h"
#include "tests/simulation/world/subscribers.h"
#include "tests/simulation/world/virtual_witness.h"
#include "tests/simulation/world/world.h"

namespace vigil::simulation {

struct Outcome {
  std::string violation;      // empty: none
  uint64_t operations = 0;    // reads and writes that were checked
  uint64_t reads = 0;         // among the operations
  uint64_t changes = 0;       // that subscribers were told
  uint64_t messages = 0;      // likewise
  uint64_t jobs = 0;          // that consumers got
  uint64_t recipe_jobs = 0;   // that were done
  uint64_t grants = 0;        // of the lock
  uint64_t transactions = 0;  // as in World
  uint64_t transactions_repeated = 0;
  uint64_t pipelined_batches = 0;
  uint64_t acknowledged = 0;
  uint64_t promotions = 0;
  uint64_t dropped = 0;
  uint64_t full_syncs = 0;
  uint64_t resumed_syncs = 0;
  uint64_t rewinds = 0;
  uint64_t changes_of_members = 0;  // that succeeded
  std::map<std::string, uint64_t> faults;
  uint64_t digest = 0;  // of the trace
};

class Simulation {
 public:
  struct Options {
    std::vector<std::string> faults;  // kinds for FaultProfile::Force
    std::FILE* trace = nullptr;       // the trace goes here; nullptr: nowhere
  };
  Simulation(uint64_t seed, const Options& options);
  explicit Simulation(uint64_t seed) : Simulation(seed, Options{}) {}
  ~Simulation();

  Outcome Run();

 private:
  void RunFor(absl::Duration d);
  bool Violated() const { return !world_.checks.violation().empty(); }
  Process& Any();
  // The master of the highest epoch; nullptr: there is none.
  Process* Master();
  void PlanFaults();
  // Draws only from the kinds of fault that the profile has. `may_heal`: it may also be the end of
  // a fault.
  void InjectFault(Process& process, bool may_heal);
  void AimAt(const std::string& recovery, int machine);
  void Recover(Process& process);
  void Relapse(Process& process);
  void Pause(Process& process);
  void FailDisk(Process& process);
  void HandOver(Process& process);
  void Close(Process& process, MonoTime deadline);
  void StopOnceRemoved(Process& process, MonoTime deadline);
  // Either cuts `process` off, or divides the machines at random.
  void Partition(const Process& process);
  void CutOff(int machine, bool one_way);
  void Stop(Process& process, bool power);
  void Move(const Process& process);
  int WipedMembers() const;
  bool MayWipe(const Process& process) const;
  void CutPowerOfMany();
  void PlanReplacements();
  void Replace(Process& wiped);
  void PlanChanges();
  void RemoveOrTakeBack();
  void PlanReaders();
  void ChangeMembers(Process& master, replication::ChangeRequest::Kind kind,
                     const std::string& name);
  void Heal();
  void CheckAtEnd();

  World world_;
  const std::string dir_;
  Calls calls_{world_};
  std::deque<VirtualWitness> witnesses_;
  ForwardCalls forward_calls_{world_};
  std::vector<std::unique_ptr<Process>> processes_;
  Clients clients_{world_, processes_};
  PlainReads plain_reads_{world_, processes_};
  CollectionClients collection_clients_{world_, processes_};
  RecipeClients recipe_clients_{world_, processes_, collection_clients_};
  CacheClients cache_clients_{world_, processes_, clients_};
  GuardClients guard_clients_{world_,
                              [this](const std::string& what) { world_.checks.Fail(what); }};
  Subscribers subscribers_{world_, processes_};
  RogueLeaders rogue_leaders_{world_, processes_};
  int storm_ = 0;  // faults of this storm that are still to come
  uint64_t changes_made_ = 0;
  MonoTime last_removal_;  // when the last removal of a member was asked for
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_SIMULATION_H_
