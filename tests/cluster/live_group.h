// LiveGroup: the nodes of one group in this process, with real sockets and disks.
// Only for tests of what crosses gRPC; all others use tests/support/group.h.
#ifndef VIGIL_TESTS_CLUSTER_LIVE_GROUP_H_
#define VIGIL_TESTS_CLUSTER_LIVE_GROUP_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "tests/cluster/live_node.h"
#include "tests/support/nodes.h"
#include "tests/support/temp_dir.h"
#include "vigil/vigil.h"

namespace vigil::test {

class LiveGroup {
 public:
  using Change = std::function<void(Options&)>;

  // Opens `members` nodes in a new temporary folder, and calls AwaitGroup().
  // `change` may modify the options of each node, which come from OptionsOf().
  explicit LiveGroup(int members, const Change& change = {});

  // Returns the master. Fails the test if there is none.
  Node& master();
  size_t master_index() const { return static_cast<size_t>(master_); }
  std::vector<Node*> replicas();
  // Waits until one of the open nodes is master, and returns its index, or -1.
  // master() stays the first one.
  int AwaitNextMaster() { return AwaitMaster(nodes_, absl::Seconds(30)); }
  LiveNode& live(size_t i) { return *nodes_[i]; }
  // Close and reopen node `i`.
  void Close(size_t i) { nodes_[i].reset(); }
  void Open(size_t i);
  // The same for all nodes but master().
  void CloseReplicas();
  void OpenReplicas();
  Options& options(size_t i) { return options_[i]; }  // for the next Open()

 private:
  const TempDir folder_;  // outlives the nodes
  std::vector<Options> options_;
  std::vector<std::unique_ptr<LiveNode>> nodes_;
  int master_ = -1;
};

// Waits until one of the nodes is master and all others have acknowledged its log.
// Only then can each of them answer every read, and be elected. Returns the master's index, or -1.
int AwaitGroup(std::vector<std::unique_ptr<LiveNode>>& nodes);

}  // namespace vigil::test

#endif  // VIGIL_TESTS_CLUSTER_LIVE_GROUP_H_
