// What vigil-server needs to move its node between groups. As hooks.h, this header is not
// installed, but a shared libvigil exports what it declares. All functions are thread-safe.
#ifndef VIGIL_INTERNAL_SERVER_NODE_H_
#define VIGIL_INTERNAL_SERVER_NODE_H_

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "vigil/internal/node_facts.h"
#include "vigil/node.h"

#pragma GCC visibility push(default)
namespace vigil {

// A TCP port of the application on which a node is reached, too. The application accepts the
// connections, and gives those of gRPC to the node. So vigil-server gets by with Redis' port.
// The node calls on threads of its own. No call may wait.
class SharedPort {
 public:
  virtual ~SharedPort() = default;

  // --- The node makes one of these calls at a time.
  // Called when the node has loaded its data; an error is that of its start. Returns a
  // descriptor, which stays the port's, that is readable while Accept has work to do.
  virtual absl::StatusOr<int> Listen() = 0;
  // Returns the node's new connections, if any: non-blocking sockets from which nothing
  // has been read. The node closes them.
  virtual std::vector<int> Accept() = 0;
  // This node will not call Accept again.
  virtual void Leave() = 0;

  // --- These must be thread-safe.
  // The node reads the route at its start, and in each call of NodeAdmin::SetOptions.
  virtual NodeRoute route() const = 0;
  // Printable text for each answer to ProbeNodes; at most 512 bytes.
  virtual std::string note() const = 0;
  // The node is closing, and has handed its role over to the member at `address`.
  virtual void OnHandedOver(const std::string& address) = 0;
};

// As Node::Open, but the node opens no port, unless `port` is null. Its address in
// Options::members must lead to `port`; Options::listen only names it in the status.
// Options::join must be empty exactly if the route has no seeds. The node calls its addresses only
// to ask whether it may give up a damaged directory.
//
// Such a node is a server. With SentinelOptions::takeover_after, the nodes that join it are read
// replicas until a Witness watches the group, as Redis does not fail over without sentinels.
absl::StatusOr<std::unique_ptr<Node>> OpenOnSharedPort(std::shared_ptr<SharedPort> port,
                                                       const Options& options,
                                                       const TaskOptions& work);

NodeFacts FactsOf(const Node& node);

// Pings the nodes at `addresses`, all at once, and waits for up to `timeout`. Returns the answers
// of those that have proved that they know the secret of `node`. Unless `claimer` is empty, each of
// them reports the event +claimed with that address.
std::map<std::string, NodeFacts> ProbeNodes(const Node& node,
                                            const std::set<std::string>& addresses,
                                            absl::Duration timeout,
                                            const std::string& claimer = {});

// Makes `node` the master of a new group, with the data that it has. Its former group goes on
// without it. If the node must first load its data after an interrupted full sync, it becomes
// master after this call. kDeadlineExceeded: the outcome is unknown. REQUIRES: it has a group.
absl::Status Detach(Node& node, absl::Duration timeout);

// Whether anything was ever written to the data that `node` has. A count of keys would not do: a
// flush is a write, and a node may unload its keys for a full sync. Returns true if it cannot tell.
// May read the disk.
bool MayHaveWrites(const Node& node);

// What a directory holds that `node` does not have on its own disk.
enum class ExtraWrites {
  kNoLog,    // the directory has no record at all
  kNone,     // its log has no write that `node` lacks
  kTail,     // both logs begin alike, and then the directory has writes of its own
  kUnknown,  // it has other data, or is damaged, or a node has it open
};
// Does not load the keys. A null `node` stands for one without data.
ExtraWrites ExtraWritesIn(const std::string& data_dir, const Node* node = nullptr);

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_INTERNAL_SERVER_NODE_H_
