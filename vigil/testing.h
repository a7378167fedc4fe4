// testing::Group: a group of real nodes inside one process, for the tests of an
// application. It opens no port, prints nothing, and needs no test framework. Link
// vigil::testing.
//
//   vigil::testing::Group group(3);
//   group[0].Set("cart", "tea", {.ack = vigil::Ack::kQuorum});
//   group.Kill(group.master());
//   vigil::Node& successor = group[group.WaitForMaster()];
//
// The nodes have the numbers 0, 1, ... and the names "a", "b", ... Their network
// checks no secrets or certificates.
//
// Time: the real one. A killed master is replaced within a quarter of
// SentinelOptions::down_after or little more, one that is cut off after down_after.
// Errors: where the test cannot go on, a method throws a std::exception that says
// why: a node does not open, there is no master in time, a number is out of range.
// Thread-safety: call the group from one thread at a time, and never from a node's
// callback. Any thread may use its nodes and clients meanwhile.
// Lifetime: every Node& and Client& is valid until the group is destroyed, even after
// Kill, Stop or Restart.
#ifndef VIGIL_TESTING_H_
#define VIGIL_TESTING_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "vigil/client.h"
#include "vigil/duration.h"
#include "vigil/node.h"
#include "vigil/options.h"

#pragma GCC visibility push(default)
namespace vigil::testing {

struct GroupOptions {
  // Gives each node a temporary data_dir, so that its data outlast a restart. Without
  // one, a node comes back empty and copies the data of the others.
  bool directories = false;
  // May change the options of each node, except its name and its members. Called
  // once for each, before the first start.
  std::function<void(Options&)> configure = {};
  // For what else the application does with a new node. Called for each at the end of
  // the constructor, and at the end of Restart.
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
  // The node that was last started with this number.
  Node& operator[](int node);
  // A new client. The group fills in the addresses.
  Client& Connect(ClientOptions options = {});

  // Waits until a master reaches a majority, and all members that it reaches have
  // caught up and could succeed it. Returns its number.
  int WaitForMaster();
  // What WaitForMaster last returned, and the numbers of the other nodes.
  int master() const;
  std::vector<int> replicas() const;

  // Crashes a node, as SIGKILL would: it hands nothing over, and what it has not yet
  // sent or written is lost. The Node is then as after Node::Close: its waiting calls and
  // later writes fail, and its reads see its last data. Waits for a callback or procedure
  // that is running. Does nothing to a node that is down.
  void Kill(int node);
  // As Kill, but in good order: a master hands over, and the log is synced.
  void Stop(int node);
  // Starts a new node in the place of this one, after Stop if that is running. The
  // old Node stays down. Does not wait for the new one to catch up.
  void Restart(int node);

  // Cuts these nodes off from the other nodes, and from all clients. Cuts add up, and
  // outlast restarts.
  void Partition(const std::vector<int>& nodes);
  void Isolate(int node) { Partition({node}); }
  // Cuts only the connections between two nodes.
  void Cut(int node, int other);
  // Everything between two nodes takes so much longer, in each direction.
  void Delay(int node, int other, Duration delay);
  // Ends all cuts and delays.
  void Heal();

  // Stops a node's threads, as SIGSTOP or a stalled machine would. It keeps its connections, and
  // answers nothing. Your own calls of it may block meanwhile. Kill, Stop and Restart resume it first.
  void Pause(int node);
  void Resume(int node);
  // Moves a node's wall clock forward, or back. Moves add up, and outlast restarts.
  void MoveClock(int node, Duration by);

  // The options for the node's next start.
  Options& options(int node);
  // What the node has logged since its last start, up to the last MiB.
  std::string log(int node) const;

 private:
  struct __attribute__((visibility("hidden"))) Parts;
  const std::unique_ptr<Parts> parts_;
};

}  // namespace vigil::testing
#pragma GCC visibility pop

#endif  // VIGIL_TESTING_H_
