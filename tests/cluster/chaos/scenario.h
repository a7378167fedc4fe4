// Scenario: the course of a chaos run. It injects one fault after the other, chosen by the seed. At
// intervals it repairs everything, stops all writers, and checks all data.
//
//   form ─▶ { faults ... ─▶ in sync ─▶ halt ─▶ converged ─▶ dump ─▶ check } ...
//
// The seed decides which faults come, but not their exact timing: a repeated run has the same
// faults, but rarely the same outcome.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_SCENARIO_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_SCENARIO_H_

#include <cstdint>
#include <random>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tests/cluster/chaos/aimed_faults.h"
#include "tests/cluster/chaos/faults.h"
#include "tests/cluster/chaos/group.h"
#include "tests/cluster/chaos/results.h"
#include "tests/support/process/network.h"

namespace vigil::chaos {

struct ScenarioOptions {
  absl::Duration time;              // with faults; the checks take additional time
  uint64_t failovers = UINT64_MAX;  // ends the run after that many
  // The limit for each fault. The default is several times down_after and the election that
  // follows.
  absl::Duration longest = absl::Seconds(4);
  absl::Duration check_period = absl::Seconds(15);
  std::vector<std::string> kinds;  // of faults; empty: all
};

class Scenario {
 public:
  // All references must outlive this object.
  Scenario(Group& group, process::Network& network, const Disks& disks, PowerSupply& power,
           Results& results, uint64_t seed, const ScenarioOptions& options);

  // Returns OK if the run was completed; `results` has the findings. Otherwise the group did not
  // recover, a node ended by itself, a check failed, or the machine lacks something.
  absl::Status Run();

  // The names of all kinds of faults.
  static std::vector<std::string> AllKinds();

 private:
  // Starts the nodes and their writers. A group with a memory limit is filled first.
  absl::Status Form();
  // Injects a fault and repairs it. The group may not have recovered yet.
  absl::Status Inject(const std::string& kind);
  // Waits until all nodes follow one master, and, while the writers run, until a quorum has
  // acknowledged a new write of each node.
  absl::Status AwaitInSync();
  absl::Status Check();
  absl::Status CompareDigests();
  // Reads the dropped writes of all nodes, once their files are final and were reported to the
  // application.
  absl::StatusOr<std::vector<Dropped>> AwaitDropped();
  absl::Status AwaitConvergence();
  // Has all nodes dump their data. Returns where each first differs from the first node's.
  absl::StatusOr<std::vector<std::string>> DumpAndDiff();
  // Compares the data of all nodes, and returns that of the first. REQUIRES: they have converged.
  absl::StatusOr<std::vector<StoredEntry>> CompareData();
  // Returns the next kind of fault: all kinds in random order, then again.
  std::string NextKind();
  // Returns the kinds that the run must inject, and has not injected so far.
  std::vector<std::string> MissingKinds() const;

  Group& group_;
  process::Network& network_;
  Results& results_;
  const ScenarioOptions options_;
  std::mt19937_64 random_;
  Faults faults_;
  AimedFaults aimed_;
  std::vector<std::string> kinds_;
  std::vector<std::string> left_;
};

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_SCENARIO_H_
