// Cluster: the group as the supervisor sees it: the processes of the nodes, and
// one loop that reads their reports, the signals and the keyboard.
//
// Everything happens inside Await(): nothing else waits, and every Await() has
// a deadline.
//
// Thread-safety: none; use one thread.
// Lifetime: the destructor kills every process.
#ifndef VIGIL_EXAMPLES_THREE_NODE_DEMO_CLUSTER_H_
#define VIGIL_EXAMPLES_THREE_NODE_DEMO_CLUSTER_H_

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "examples/three_node_demo/gap_meter.h"
#include "examples/three_node_demo/ledger.h"
#include "examples/three_node_demo/member.h"
#include "examples/three_node_demo/node_process_options.h"
#include "tests/support/process/event_loop.h"
#include "examples/three_node_demo/screen.h"

namespace vigil::demo {

class Cluster {
 public:
  // Starts nothing yet. `common` has the options that all nodes share; the
  // others are filled in for each node. `screen` must outlive the cluster.
  Cluster(std::vector<Member> members, NodeProcessOptions common,
          Screen& screen);

  int size() const { return static_cast<int>(members_.size()); }
  const Member& member(int node) const {
    return members_[static_cast<size_t>(node)];
  }

  // ---- processes: the change shows in member() during a later Await ----
  absl::Status Start(int node);  // REQUIRES: it is down
  void Kill(int node);
  void Pause(int node);
  void Resume(int node);
  absl::Status Quit(int node);  // by itself

  // `nodes` are about to be stopped: measure how long no write succeeds.
  void MarkFault(const std::vector<int>& nodes);

  // ---- commands ----
  absl::Status Send(int node, const Command& command);
  // Starts or stops the load on all nodes, including those that start later.
  absl::Status SetRunning(bool running);
  // Tells the node to write the records of its input file. The result shows in
  // member() later.
  absl::Status LoadInput(int node);

  // ---- waiting ----
  // Reads reports until `done` returns true. An error says that there was "no
  // <what> within <timeout>", that a node ended or failed, or (kCancelled) that
  // Cancel() was called.
  absl::Status Await(const std::string& what, absl::Duration timeout,
                     const std::function<bool()>& done);
  // Reads reports for `time`.
  absl::Status Pass(absl::Duration time);
  // During Await, calls `on_readable` when `fd` is readable.
  void Watch(int fd, std::function<void()> on_readable);
  void Unwatch(int fd);
  void Cancel(const std::string& why);

  // ---- what was seen ----
  // The node that says it is master, in the highest epoch; none if nobody does.
  std::optional<int> master() const;
  // All nodes run, one is master, and the others have caught up with it.
  bool InStep() const;
  // InStep(), and all nodes have stood at the same index since they halted.
  bool Level() const;
  int promotions() const { return promotions_; }
  const Ledger& ledger() const { return ledger_; }
  const GapMeter& gaps() const { return gaps_; }
  std::vector<NodeRow> Rows() const;

 private:
  void PollOnce(absl::Duration at_most);
  void DrawIfDue();
  void ReadFrom(int node);
  void OnReport(int node, const Report& report);
  void OnEnd(int node);
  void CountPromotion(const Member& member);
  void Fail(absl::Status why);

  Member& at(int node) { return members_[static_cast<size_t>(node)]; }

  std::vector<Member> members_;
  const NodeProcessOptions common_;
  Screen& screen_;
  std::vector<Watched> watched_;
  absl::Status failure_;  // the first one; ends every Await()
  bool running_ = false;
  int64_t drawn_ns_ = 0;
  Ledger ledger_;
  GapMeter gaps_;
  int promotions_ = 0;
  uint64_t highest_master_epoch_ = 0;
};

}  // namespace vigil::demo

#endif  // VIGIL_EXAMPLES_THREE_NODE_DEMO_CLUSTER_H_
