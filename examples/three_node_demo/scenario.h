// Scenario: the story of the demo, from empty directories to the final comparison.
//
//   form the group, load, run, { fault, recovery, rejoin } ..., compare
//
// Errors: the scenario ends at the first wait that takes too long, or when a process ends by
// itself.
#ifndef VIGIL_EXAMPLES_THREE_NODE_DEMO_SCENARIO_H_
#define VIGIL_EXAMPLES_THREE_NODE_DEMO_SCENARIO_H_

#include <random>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "examples/three_node_demo/cluster.h"
#include "examples/three_node_demo/options.h"
#include "examples/three_node_demo/outcome.h"
#include "examples/three_node_demo/screen.h"

namespace vigil::demo {

class Scenario {
 public:
  // `cluster` and `screen` must outlive the scenario.
  Scenario(const DemoOptions& options, Cluster& cluster, Screen& screen);

  // Forms the group, loads the input, and lets the load run.
  absl::Status Begin();

  // Causes the fault, and waits for the recovery, DemoOptions::rounds times.
  absl::Status PlayRounds();

  // Restarts the nodes that are down, ends the load, compares the data, and ends the processes.
  absl::StatusOr<Outcome> End();

 private:
  absl::Status AwaitMaster();
  absl::Status AwaitInSync();
  absl::Status LoadInput();
  absl::StatusOr<bool> LoadAtMaster();  // false: try again

  absl::Status PlayRound(int round);
  absl::Status HandOver(const std::string& round);
  absl::Status RestartInTurn(const std::string& round);
  std::vector<int> ChooseVictims();
  absl::Status InjectFault(const std::vector<int>& victims);
  absl::Status Recover(const std::vector<int>& victims);
  absl::Status AwaitRecovery();

  absl::Status RecoverAll();
  absl::Status CloseAll();

  absl::StatusOr<Outcome> Conclude();

  // A random duration, so that each round hits the group at another moment.
  absl::Duration Between(absl::Duration low, absl::Duration high);

  const DemoOptions options_;
  Cluster& cluster_;
  Screen& screen_;
  std::mt19937_64 random_;
};

}  // namespace vigil::demo

#endif  // VIGIL_EXAMPLES_THREE_NODE_DEMO_SCENARIO_H_
