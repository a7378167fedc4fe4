// World: what all parts of a run share.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_WORLD_H_
#define VIGIL_TESTS_SIMULATION_WORLD_WORLD_H_

#include <cstdint>
#include <cstdio>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "engine/base/random.h"
#include "tests/simulation/checks/checks.h"
#include "tests/simulation/world/fault_profile.h"
#include "tests/simulation/world/network.h"
#include "tests/simulation/world/scheduler.h"
#include "tests/simulation/world/streams.h"
#include "tests/simulation/world/trace.h"

namespace vigil::simulation {

struct World {
  World(uint64_t seed, const std::vector<std::string>& kinds, std::FILE* out)
      : random(seed), profile(FaultProfile::Draw(random, kinds)), trace(scheduler, out) {
    // These last for the whole run.
    if (profile.delay_max > FaultProfile{}.delay_max) ++faults["slow_network"];
    if (profile.wrong_clocks) ++faults["clock_rates"];
  }

  World(uint64_t seed, const FaultProfile& fixed, std::FILE* out)
      : random(seed), profile(fixed), trace(scheduler, out) {}

  // True about once in `n` calls; never in the healing phase.
  bool Bad(uint64_t n) { return !calm && random.Uniform(n) == 0; }
  void Fault(const std::string& kind, const std::string& who) {
    ++faults[kind];
    trace.Say(who, "FAULT " + kind);
  }
  // The simulation does what only an operator can do, in one of the states that docs/recovery.md
  // lists. The report of a run counts these like faults.
  void Operate(const std::string& state, const std::string& who) {
    ++faults["operator_for_" + state];
    trace.Say(who, "OPERATOR " + state);
  }
  // The node on `machine` begins a recovery of that kind.
  void OnRecovery(const std::string& kind, int machine) {
    if (aim) aim(kind, machine);
  }

  Scheduler scheduler;
  Random random;
  const FaultProfile profile;
  Trace trace;
  std::map<std::string, uint64_t> faults;  // by kind
  Network network{profile, random, faults};
  Streams streams{scheduler, network, random};
  Checks checks{profile.unclean_elections};
  // For FaultProfile::replayed_welcomes: the first one by machine, epoch and `from`.
  std::map<std::tuple<int, Epoch, uint64_t>, replication::Welcome> welcomes;
  std::function<void(const std::string&, int)> aim;  // see FaultProfile::aims
  std::optional<int> slow_machine;                   // each write to its disk takes very long
  uint64_t full_syncs = 0;                           // begun
  uint64_t resumed_syncs = 0;
  uint64_t rewinds = 0;
  uint64_t pipelined_batches = 0;      // forwarded while another was in flight
  uint64_t transactions = 0;           // that succeeded
  uint64_t transactions_repeated = 0;  // of those, after a conflict
  // More members were without their data at once than the group can miss.
  bool majority_wiped = false;
  bool damaged = false;               // the data of a node may differ from what its log yields
  std::string removed_by_operator;    // The name of a member, or empty.
  std::map<int, int> initial_master;  // whom each machine names; by default the first
  bool calm = false;                  // the healing phase
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_WORLD_H_
