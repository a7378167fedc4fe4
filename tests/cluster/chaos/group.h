// Group: the supervisor of a chaos run. It passes what the nodes report to the checker and into the
// results.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_GROUP_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_GROUP_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tests/cluster/chaos/checker.h"
#include "tests/cluster/chaos/crashes.h"
#include "tests/cluster/chaos/lock_checker.h"
#include "tests/cluster/chaos/power_supply.h"
#include "tests/cluster/chaos/read_checker.h"
#include "tests/cluster/chaos/results.h"
#include "tests/support/process/event_loop.h"
#include "tests/support/process/network.h"
#include "tests/support/process/node_protocol.h"
#include "tests/support/process/supervisor.h"

namespace vigil::chaos {

// Prints a line to stderr, with the time.
void PrintEvent(const std::string& line);

// What the application in one process has reported.
struct Peer {
  bool storage_failed = false;
  bool flooding = false;
  bool handing_over = false;
  bool comparing = false;
  uint64_t quorum_writes = 0;  // acknowledged
};

class Group : public process::Supervisor {
 public:
  // All references must outlive the group.
  Group(process::EventLoop& loop, process::Network& network, process::SupervisorOptions options,
        Results& results)
      : Supervisor(loop, network, std::move(options)),
        network_(network),
        results_(results),
        peers_(nodes().size()) {}

  Peer& peer(int node) { return peers_[static_cast<size_t>(node)]; }

  // Whether all nodes run without errors, and all but the master follow it.
  bool InSync() const;
  // Whether they are also at the same, committed index.
  bool Converged() const;
  // Whether they are in sync, all count for a failover, and none is still writing a file of dropped
  // writes. The group can then afford to lose one disk.
  bool Whole() const;

  // All nodes but `node`.
  std::vector<int> Others(int node) const;
  absl::Status KillAndWait(int node);
  // Kills the nodes, and starts them again after `down`.
  absl::Status Restart(const std::vector<int>& nodes, absl::Duration down);
  // Kills all nodes at once, and takes from their disks what they have not synced.
  absl::Status CutPower(PowerSupply& power);
  // Drops all packets between the node and the others.
  absl::Status Isolate(int node);
  // EraseDisk removes the node's whole directory. DamageDisk removes only the files whose names end
  // with `suffix`. `whole` was committed when Whole() last held.
  // REQUIRES: the node is down.
  absl::Status EraseDisk(int node, LogPosition whole);
  absl::Status DamageDisk(int node, LogPosition whole, const std::string& suffix);

  // The node has written so many records of padding without a quorum, which is more than its log
  // holds. It may report that it cannot hand them back, until ForgetUnreadable().
  void ExpectUnreadable(int node, uint64_t records) { unreadable_[node] += records; }
  void ForgetUnreadable() { unreadable_.clear(); }

  const Checker& checker() const { return checker_; }
  const ReadChecker& read_checker() const { return read_checker_; }
  // The number of default writes that were acknowledged since a kDisk write last began or ended.
  int default_writes_in_a_row() const { return default_writes_in_a_row_; }
  const Crashes& crashes() const { return crashes_; }
  // The dropped writes that the nodes handed back to their applications.
  const std::set<Dropped>& handed_back() const { return handed_back_; }
  // Reads the files of dropped writes of all nodes. Returns kUnavailable if one of them is not
  // final yet.
  absl::StatusOr<std::vector<Dropped>> ReadDropped() const;

 private:
  void OnStart(int node) override { peer(node) = {}; }
  void OnState(int node, const process::NodeState& previous) override;
  absl::Status OnReport(int node, std::string_view line) override;
  void OnExit(int node) override;

  std::vector<std::string> DroppedFiles(int node) const;
  // Tells the checks that the node's copy is lost. Its dropped writes so far remain known to them.
  absl::Status WriteOff(int node, LogPosition whole);

  process::Network& network_;
  Results& results_;
  std::vector<Peer> peers_;
  Checker checker_;
  ReadChecker read_checker_;
  int default_writes_in_a_row_ = 0;
  LockChecker locks_;
  Crashes crashes_;
  std::set<Dropped> handed_back_;
  std::vector<Dropped> on_lost_disks_;
  std::map<int, uint64_t> unreadable_;  // by node
};

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_GROUP_H_
