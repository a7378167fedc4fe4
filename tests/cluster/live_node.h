// LiveNode: a vigil::Node in this process with real sockets, and its log lines.
#ifndef VIGIL_TESTS_CLUSTER_LIVE_NODE_H_
#define VIGIL_TESTS_CLUSTER_LIVE_NODE_H_

#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "vigil/vigil.h"

namespace vigil::test {

// Options of node number `index` of a group on these ports of 127.0.0.1. The nodes are called "a",
// "b", ..., and each has a data directory of its name below `folder`. If `folder` is empty they
// keep their data in memory only. Their default Ack is kMemory, as in test::Group.
Options OptionsOf(const std::vector<int>& ports, size_t index, const std::string& folder);

// The options of all nodes of such a group, on free ports.
std::vector<Options> OptionsOfGroup(int members, const std::string& folder);

class LiveNode {
 public:
  // Opens the node; status() tells whether that succeeded.
  explicit LiveNode(Options options);

  const absl::Status& status() const { return status_; }
  Node& operator*() { return *node_; }
  Node* operator->() { return node_.get(); }

  bool AwaitRole(NodeRole role, absl::Duration timeout = absl::Seconds(20));
  // Waits for a log line that contains `text`.
  bool AwaitLog(const std::string& text, absl::Duration timeout = absl::Seconds(20));
  // All log lines, for the message of a failed test.
  std::string LogText() const;

 private:
  struct Watched;  // outlives the node, whose threads write to it

  std::shared_ptr<Watched> watched_;
  absl::Status status_;
  std::unique_ptr<Node> node_;
  Subscription roles_;
};

// Waits until one of the nodes is master, and returns its index, or -1 after `timeout`. Closed
// nodes are null.
int AwaitMaster(std::vector<std::unique_ptr<LiveNode>>& nodes,
                absl::Duration timeout = absl::Seconds(20));

}  // namespace vigil::test

#endif  // VIGIL_TESTS_CLUSTER_LIVE_NODE_H_
