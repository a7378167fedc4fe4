// Group: the nodes' processes as seen by the supervisor, with the one loop that
// handles their reports and signals.
//
// All events are handled inside Await(). Nothing else blocks, and every Await()
// has a deadline.
//
// Thread-safety: none; one thread, which starts no other.
// Lifetime: the destructor kills every process.
#ifndef VIGIL_TESTS_CLUSTER_CHAOS_GROUP_H_
#define VIGIL_TESTS_CLUSTER_CHAOS_GROUP_H_

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tests/support/process/event_loop.h"
#include "tests/cluster/chaos/checker.h"
#include "tests/cluster/chaos/crashes.h"
#include "tests/cluster/chaos/message.h"
#include "tests/support/process/network.h"
#include "tests/cluster/chaos/node_options.h"
#include "tests/cluster/chaos/peer.h"
#include "tests/cluster/chaos/results.h"

namespace vigil::chaos {

class Group {
 public:
  // Starts no process yet. `program` is the path of chaos_node; `common` has
  // the options that all nodes share. All references must outlive the group.
  Group(std::string program, std::vector<Peer> peers, NodeOptions common,
        Network& network, Tally& tally);

  int size() const { return static_cast<int>(peers_.size()); }
  Peer& at(int node) { return peers_[static_cast<size_t>(node)]; }
  const Peer& at(int node) const { return peers_[static_cast<size_t>(node)]; }

  // ---- processes ----
  absl::Status Start(int node);  // REQUIRES: the node is down
  // Both wait until the process has ended.
  absl::Status Kill(int node);
  absl::Status Quit(int node);
  void Pause(int node);
  void Resume(int node);

  // ---- commands ----
  absl::Status Send(int node, const Command& command);
  // Starts or stops the writers of all nodes, including nodes that start later.
  // Stopping waits until the last write has returned.
  absl::Status SetRunning(bool running);
  bool running() const { return running_; }

  // Handles reports until `done` returns true. The error tells that there was
  // "no <what> within <timeout>", that a node ended by itself or failed, or
  // (kCancelled) that Cancel() was called.
  absl::Status Await(const std::string& what, absl::Duration timeout,
                     const std::function<bool()>& done);
  // Handles reports for the given time.
  absl::Status Pass(absl::Duration time);
  // During Await, calls `on_readable` when `fd` is readable.
  void Watch(int fd, std::function<void()> on_readable);
  void Cancel(const std::string& why);

  // The node that reports to be master, in the highest epoch.
  std::optional<int> master() const;
  // Whether all nodes run without errors, and all but the master follow it.
  bool InStep() const;
  // Whether the group is also in step at the same, committed index.
  bool Level() const;
  // A description of the group, for error messages.
  std::string Describe() const;

  const Accounts& accounts() const { return accounts_; }
  const Deaths& deaths() const { return deaths_; }
  // The dropped writes that the nodes reported to their applications.
  using ToldWrite =
      std::tuple<int, std::string, std::string, uint64_t, uint64_t>;
  const std::set<ToldWrite>& told() const { return told_; }

 private:
  void PollOnce(absl::Duration at_most);
  void ReadFrom(int node);
  void OnEnd(int node);
  void OnSeen(int node, const Seen& seen);
  void OnReport(int node, const Report& report);
  absl::Status AwaitEnd(int node);
  void Fail(absl::Status why);

  const std::string program_;
  std::vector<Peer> peers_;
  const NodeOptions common_;
  Network& network_;
  Tally& tally_;
  std::vector<demo::Watched> watched_;
  absl::Status failure_;  // the first failure; ends every Await()
  bool running_ = false;
  Accounts accounts_;
  Deaths deaths_;
  std::set<ToldWrite> told_;
};

}  // namespace vigil::chaos

#endif  // VIGIL_TESTS_CLUSTER_CHAOS_GROUP_H_
