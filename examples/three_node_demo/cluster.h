// Cluster: the supervisor of the demo. It keeps the ledger of writes, measures the gaps, and shows
// what the nodes report.
#ifndef VIGIL_EXAMPLES_THREE_NODE_DEMO_CLUSTER_H_
#define VIGIL_EXAMPLES_THREE_NODE_DEMO_CLUSTER_H_

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "examples/three_node_demo/gap_meter.h"
#include "examples/three_node_demo/ledger.h"
#include "examples/three_node_demo/message.h"
#include "examples/three_node_demo/screen.h"
#include "tests/support/process/event_loop.h"
#include "tests/support/process/network.h"
#include "tests/support/process/node_protocol.h"
#include "tests/support/process/supervisor.h"

namespace vigil::demo {

// What the application in one process has reported.
struct Member {
  std::optional<Loaded> loaded;
  std::optional<LoadFailed> load_failed;
  std::optional<HandedOver> handed_over;
  std::optional<uint64_t> caught_up_epoch;  // the last in which it had no lag
  uint64_t get_ns_median = 0;
  uint64_t reads_per_second = 0;
  uint64_t writes_per_second = 0;
  // The beginning of the present second, and the counters then.
  int64_t second_began_ns = 0;
  Counters then;

  void OnState(const process::NodeState& state);
  void OnCounters(const Counters& counters, int64_t now_ns);
};

class Cluster : public process::Supervisor {
 public:
  // All references must outlive the cluster.
  Cluster(process::EventLoop& loop, process::Network& network, process::SupervisorOptions options,
          Screen& screen);

  const Member& member(int node) const { return members_[static_cast<size_t>(node)]; }

  // `victims` are about to be stopped: measure how long no write succeeds.
  void MarkFault(const std::vector<int>& victims);
  void MarkFaultEnd();
  // Tells the node to call Failover(). The result shows in member() later.
  absl::Status HandOver(int node);
  // Tells the node to write the records of its input file. The result shows in member() later.
  absl::Status LoadInput(int node);

  // All nodes run, one is master, and the others have caught up with it.
  bool InSync() const;
  // InSync(), and all nodes have halted at the same index.
  bool Converged() const;

  int promotions() const { return promotions_; }
  const Ledger& ledger() const { return ledger_; }
  const GapMeter& gaps() const { return gaps_; }
  // The sum over all processes, including those that were killed.
  const CacheServed& cache() const { return cache_; }
  std::vector<NodeRow> Rows() const;

 private:
  void OnStart(int node) override;
  void OnState(int node, const process::NodeState& previous) override;
  absl::Status OnReport(int node, std::string_view line) override;
  void OnExit(int node) override;
  void OnMaster(uint64_t epoch);

  Screen& screen_;
  std::vector<Member> members_;
  Ledger ledger_;
  GapMeter gaps_;
  CacheServed cache_;
  int promotions_ = 0;
  uint64_t highest_master_epoch_ = 0;
  uint64_t explained_epoch_ = 0;
};

}  // namespace vigil::demo

#endif  // VIGIL_EXAMPLES_THREE_NODE_DEMO_CLUSTER_H_
