// Storm: the course of a chaos run. It injects one fault after the other,
// chosen by the seed. At intervals it repairs everything, stops all writers,
// and checks all data.
//
//   form ─▶ { faults ... ─▶ in step ─▶ halt ─▶ level ─▶ dump, compare, account ─▶ go on }
//
// The seed decides which faults come, but not their exact timing: a repeated
// run has the same faults, but rarely the same outcome.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_SCENARIO_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_SCENARIO_H_

#include <functional>
#include <random>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tests/cluster/chaos/faults.h"
#include "tests/cluster/chaos/group.h"
#include "tests/support/process/network.h"
#include "tests/cluster/chaos/results.h"

namespace vigil::chaos {

struct StormOptions {
  absl::Duration time;  // with faults; the checks take additional time
  uint64_t failovers = UINT64_MAX;  // ends the run after that many
  // The limit for each fault. The default is several times down_after and the
  // election that follows.
  absl::Duration longest = absl::Seconds(4);
  absl::Duration check_period = absl::Seconds(15);
  std::vector<std::string> kinds;  // of faults; empty: all
};

class Storm {
 public:
  // `say` is called with a line about each event.
  Storm(Group& group, Network& network, Tally& tally, uint64_t seed,
        const StormOptions& options,
        std::function<void(const std::string&)> say);

  // Returns OK if the run was completed; the tally has the results. Otherwise
  // the group did not recover, a node ended by itself, a check failed, or the
  // machine lacks something.
  absl::Status Run();

 private:
  // Waits until all nodes follow one master, and, while the writers run, until
  // a quorum has acknowledged a new write of each node.
  absl::Status AwaitInStep();
  absl::Status Check();
  // Reads the dropped writes of all nodes, once their files are final and were
  // reported to the application.
  absl::Status AwaitDropped(std::vector<Dropped>& dropped);
  absl::Status CompareData(std::vector<Present>& data);
  // Returns the next kind of fault: all kinds in random order, then again.
  std::string NextKind();

  Group& group_;
  Network& network_;
  Tally& tally_;
  const StormOptions options_;
  std::mt19937_64 random_;
  Faults faults_;
  std::function<void(const std::string&)> say_;
  std::vector<std::string> kinds_;
  std::vector<std::string> left_;
};

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_SCENARIO_H_
