// Supervisor: runs each node of a group in a process of its own, which is this program again
// (node_process.h), and keeps what the processes report. A subclass handles the reports of its
// application.
//
// Nothing blocks outside the event loop, and every wait has a deadline. A process that fails, or
// ends unasked, ends every wait with an error.
//
// Thread-safety: none; one thread.
// Lifetime: the destructor kills every process.
#ifndef VIGIL_TESTS_SUPPORT_PROCESS_SUPERVISOR_H_
#define VIGIL_TESTS_SUPPORT_PROCESS_SUPERVISOR_H_

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tests/support/process/child.h"
#include "tests/support/process/event_loop.h"
#include "tests/support/process/network.h"
#include "tests/support/process/node_protocol.h"

namespace vigil::process {

// One node as its supervisor sees it.
struct SupervisedNode {
  std::string name;
  std::string dir;
  int incarnation = -1;  // the number of its process: 0, 1, ...

  // All of the following is about that process.
  std::unique_ptr<Child> child;  // null: down
  bool paused = false;
  enum class Exit { kUnexpected, kKill, kQuit };
  Exit exit = Exit::kUnexpected;  // how it is expected to end
  bool may_fail = false;          // Failed counts as a kill, not as an error
  bool opened = false;
  bool halted = false;
  bool dumped = false;
  NodeState state;
  std::string failure = {};  // The reason that the process gave when it failed.

  std::string log_path() const { return dir + "/log"; }
  std::string dump_path() const { return dir + "/dump"; }
  bool responsive() const { return child != nullptr && !paused && opened; }
  bool exiting() const { return child != nullptr && exit != Exit::kUnexpected; }
};

struct SupervisorOptions {
  std::string folder;             // each node gets a directory in it
  std::string data_dir = "data";  // relative to that
  std::string application;        // its options, as an encoded message
};

class Supervisor {
 public:
  // Starts nothing yet. `loop` and `network` must outlive the supervisor.
  Supervisor(EventLoop& loop, Network& network, SupervisorOptions options);
  virtual ~Supervisor();

  EventLoop& loop() { return loop_; }
  int size() const { return static_cast<int>(nodes_.size()); }
  SupervisedNode& at(int node) { return nodes_[static_cast<size_t>(node)]; }
  const SupervisedNode& at(int node) const { return nodes_[static_cast<size_t>(node)]; }
  const std::vector<SupervisedNode>& nodes() const { return nodes_; }
  std::string DataDir(int node) const;
  // The node that reports to be master, in the highest epoch.
  std::optional<int> master() const;

  // None of these waits.
  absl::Status Start(int node);  // REQUIRES: the node is down
  void Kill(int node);
  absl::Status Quit(int node);
  void Pause(int node);
  void Resume(int node);
  template <typename Command>
  absl::Status Send(int node, Command command) {
    if (!at(node).child) return absl::UnavailableError(at(node).name + " is down");
    return at(node).child->Send(std::move(command));
  }

  // Starts or stops the load on all nodes, including those that start later.
  // Stopping waits until the last write has returned.
  absl::Status SetRunning(bool running);
  bool running() const { return running_; }
  // Waits until each node has written its data to its dump_path().
  absl::Status DumpAll(absl::Duration timeout);

  // As EventLoop::Await(), but a time-out also describes the nodes.
  absl::Status Await(const std::string& what, absl::Duration timeout,
                     absl::FunctionRef<bool()> done);
  absl::Status AwaitAll(const std::string& what, absl::Duration timeout,
                        absl::FunctionRef<bool(const SupervisedNode&)> done);
  // Waits until the processes that were killed or told to quit have ended.
  absl::Status AwaitExits();
  absl::Status RunFor(absl::Duration time) { return loop_.RunFor(time); }

  // For error messages: the state of all nodes, and the ends of their logs.
  std::string Describe() const;
  void PrintLogs(size_t lines) const;

 private:
  virtual void OnStart(int node) = 0;
  virtual void OnState(int node, const NodeState& previous) = 0;
  // A report that is not in node_protocol.h.
  virtual absl::Status OnReport(int node, std::string_view line) = 0;
  // The process has ended; at(node).child is reaped, but still there.
  virtual void OnExit(int node) = 0;

  void ReadFrom(int node);
  void Handle(int node, std::string_view line);
  void Reap(int node);

  EventLoop& loop_;
  Network& network_;
  const SupervisorOptions options_;
  std::vector<SupervisedNode> nodes_;
  bool running_ = false;
};

}  // namespace vigil::process

#endif  // VIGIL_TESTS_SUPPORT_PROCESS_SUPERVISOR_H_
