// testing::Group: a group of real nodes inside one process, for the tests of an application. It
// opens no port, prints nothing, and needs no test framework. Link vigil::testing.
//
//   vigil::testing::Group group(3);
//   group[0].Set("cart", "tea", {.ack = vigil::Ack::kQuorum});
//   group.Kill(group.master());
//   vigil::Node& successor = group[group.WaitForMaster()];
//
// The nodes have the numbers 0, 1, ... and the names "a", "b", ... Their network checks no secrets
// or certificates.
//
// Time: the nodes use the real clock. A killed master is replaced in about a quarter of
// SentinelOptions::down_after. A master that is cut off is replaced after down_after.
// Errors: if the test cannot continue, a method throws a std::exception that says why. For example,
// a node does not open, there is no master in time, or a number is out of range.
// Thread-safety: call the group from one thread at a time, and never from a node's callback. Any
// thread may use its nodes and clients meanwhile.
// Lifetime: every Node& and Client& is valid until the group is destroyed, even after Kill, Stop or
// Restart.
#ifndef VIGIL_TESTING_H_
#define VIGIL_TESTING_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "vigil/client.h"
#include "vigil/duration.h"
#include "vigil/node.h"
#include "vigil/options.h"
#include "vigil/registry.h"

#pragma GCC visibility push(default)
namespace vigil::testing {

struct GroupOptions {
  // Gives each node a temporary data_dir, so that its data outlast a restart. Without one, a node
  // comes back empty and copies the data of the others.
  bool directories = false;
  // Called once for each node before its first start. May change any option except the node's name
  // and members.
  std::function<void(Options&)> configure = {};
  // Lets the application set up a newly started node. Called for each node at the end of the
  // constructor, and for the restarted node at the end of Restart.
  std::function<void(int number, Node&)> on_start = {};
  // How long WaitForMaster waits. The default allows for an overloaded machine.
  Duration timeout = absl::Minutes(1);
};

class Group {
 public:
  // Starts 1 to 7 nodes, and calls WaitForMaster.
  explicit Group(int nodes = 3, GroupOptions options = {});
  ~Group();

  int size() const;
  // Returns the node that was last started with this number.
  Node& operator[](int node);
  // Returns a new client. The group fills in the addresses.
  Client& Connect(ClientOptions options = {});

  // Waits until a master reaches a majority, and all members that it reaches have caught up,
  // serve reads, and could succeed it. Returns its number.
  int WaitForMaster();
  // master() returns the last result of WaitForMaster. replicas() returns the numbers of the other
  // nodes.
  int master() const;
  std::vector<int> replicas() const;

  // Crashes a node, as SIGKILL would: it hands nothing over, and what it has not yet sent or
  // written is lost. The Node is then as after Node::Close: its waiting calls and later writes
  // fail, and its reads see its last data within max_staleness.
  // Waits for a callback or procedure that is running. Does
  // nothing to a node that is down.
  void Kill(int node);
  // Like Kill, but shuts down gracefully: a master hands over, and the log is synced.
  void Stop(int node);
  // Stops the node if it is running, and starts a new Node in its place. The old Node object stays
  // closed. Does not wait for the new node to catch up.
  void Restart(int node);

  // Cuts these nodes off from the other nodes, and from all clients. Earlier cuts stay in effect,
  // and all cuts last until Heal, even across restarts.
  void Partition(const std::vector<int>& nodes);
  void Isolate(int node) { Partition({node}); }
  // Cuts only the connections between two nodes.
  void Cut(int node, int other);
  // Delays all messages between two nodes by `delay`, in each direction.
  void Delay(int node, int other, Duration delay);
  // Ends all cuts and delays.
  void Heal();

  // Suspends a node's threads, as SIGSTOP or a stalled machine would. The node keeps its
  // connections, but answers nothing. Your own calls to the node may block meanwhile. Kill, Stop
  // and Restart resume the node first.
  void Pause(int node);
  void Resume(int node);
  // Moves a node's wall clock forward, or back. The offsets of several calls accumulate, and
  // survive restarts.
  void MoveClock(int node, Duration by);

  // Returns the options for the node's next start, which the test may change.
  Options& options(int node);
  // Returns the last MiB of what the node has logged since its last start.
  std::string log(int node) const;

 private:
  struct __attribute__((visibility("hidden"))) Parts;
  const std::unique_ptr<Parts> parts_;
};

// A Registry in memory, for several CacheNodes in one process:
//
//   auto registry = std::make_shared<vigil::testing::MemoryRegistry>();
//   auto a = vigil::CacheNode::Open({.group = "g", .listen = "127.0.0.1:7001", .registry = registry});
//
// Thread-safety: thread-safe.
class MemoryRegistry final : public Registry {
 public:
  MemoryRegistry();
  ~MemoryRegistry() override;

  // While `is_available` is false, every call returns kUnavailable, as in an outage of a database.
  void SetAvailable(bool is_available);

  absl::StatusOr<std::optional<std::string>> Read(const std::string& group,
                                                  absl::Duration timeout) override;
  absl::StatusOr<bool> CompareAndSwap(const std::string& group,
                                      const std::optional<std::string>& expected,
                                      const std::string& desired, absl::Duration timeout) override;

 private:
  struct __attribute__((visibility("hidden"))) State;
  const std::unique_ptr<State> state_;
};

}  // namespace vigil::testing
#pragma GCC visibility pop

#endif  // VIGIL_TESTING_H_
