// Group: the supervisor of a chaos run. It passes what the nodes report to the
// checker and into the results.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_GROUP_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_GROUP_H_

#include <cstdint>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tests/cluster/chaos/checker.h"
#include "tests/cluster/chaos/crashes.h"
#include "tests/cluster/chaos/lock_checker.h"
#include "tests/cluster/chaos/results.h"
#include "tests/support/process/event_loop.h"
#include "tests/support/process/network.h"
#include "tests/support/process/node_protocol.h"
#include "tests/support/process/supervisor.h"

namespace vigil::chaos {

// What the application in one process has reported.
struct Peer {
  bool storage_failed = false;
  bool flooding = false;
  bool comparing = false;
  uint64_t quorum_writes = 0;  // acknowledged
};

class Group : public process::Supervisor {
 public:
  // All references must outlive the group.
  Group(process::EventLoop& loop, process::Network& network,
        process::SupervisorOptions options, Results& results)
      : Supervisor(loop, network, std::move(options)),
        results_(results),
        peers_(nodes().size()) {}

  Peer& peer(int node) { return peers_[static_cast<size_t>(node)]; }

  // Whether all nodes run without errors, and all but the master follow it.
  bool InSync() const;
  // Whether they are also at the same, committed index.
  bool Converged() const;

  const Checker& checker() const { return checker_; }
  const Crashes& crashes() const { return crashes_; }
  // The dropped writes that the nodes handed back to their applications.
  const std::set<Dropped>& handed_back() const { return handed_back_; }
  // Reads the files of dropped writes of all nodes. Returns kUnavailable if one
  // of them is not final yet.
  absl::StatusOr<std::vector<Dropped>> ReadDropped() const;

 private:
  void OnStart(int node) override { peer(node) = {}; }
  void OnState(int node, const process::NodeState& previous) override;
  absl::Status OnReport(int node, std::string_view line) override;
  void OnExit(int node) override;

  Results& results_;
  std::vector<Peer> peers_;
  Checker checker_;
  LockChecker locks_;
  Crashes crashes_;
  std::set<Dropped> handed_back_;
};

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_GROUP_H_
