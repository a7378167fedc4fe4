// What vigil-server needs to move its node between groups. As hooks.h, this header is not
// installed, but a shared libvigil exports what it declares. All functions are thread-safe.
#ifndef VIGIL_INTERNAL_SERVER_NODE_H_
#define VIGIL_INTERNAL_SERVER_NODE_H_

#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "vigil/internal/node_facts.h"
#include "vigil/node.h"

#pragma GCC visibility push(default)
namespace vigil {

// A TCP port that the application shares with its node. The application accepts the connections,
// and passes the gRPC connections to the node. So vigil-server needs no port other than the Redis
// port. The node calls these methods on its own threads, and no method may block.
class SharedPort {
 public:
  virtual ~SharedPort() = default;

  // --- The node makes only one of the next three calls at a time.
  //
  // Called when the node has loaded its data. An error fails the node's start. Returns a descriptor
  // that is readable while Accept has work to do. The port keeps ownership of the descriptor.
  virtual absl::StatusOr<int> Listen() = 0;
  // Returns the node's new connections, if any: non-blocking sockets from which nothing has been
  // read. The node closes them.
  virtual std::vector<int> Accept() = 0;
  // Notifies the port that this node will not call Accept again.
  virtual void Leave() = 0;

  // --- The remaining methods must be thread-safe.
  //
  // Returns how the node is to find or found its group. The node calls this at its start, and in
  // each call of NodeAdmin::SetOptions.
  virtual NodeRoute route() const = 0;
  // Returns up to 512 bytes of printable text, which the node includes in each answer to
  // ProbeNodes.
  virtual std::string note() const = 0;
  // Returns true if clients of the group protocol must not do the job of the Redis command
  // `command`, whose name is in upper case.
  virtual bool IsRemoved(std::string_view command) const = 0;
  // Called when the closing node has handed the master role over to the member at `address`.
  virtual void OnHandedOver(const std::string& address) = 0;
};

// Like Node::Open, but the node uses `port` and opens no port of its own, unless `port` is null.
// The node's address in Options::members must lead to `port`. Options::listen is only shown in the
// status. Options::join must be empty if and only if the route has no seeds. The node contacts the
// `join` addresses only to ask whether it may discard a damaged directory.
//
// A node opened in this way behaves like a Redis server, which does not fail over without
// sentinels. With FailoverMode::kAvailable, the nodes that join it remain read replicas
// until a Witness watches the group.
absl::StatusOr<std::unique_ptr<Node>> OpenOnSharedPort(std::shared_ptr<SharedPort> port,
                                                       const Options& options,
                                                       const TaskOptions& work);

NodeFacts FactsOf(const Node& node);

// Pings the nodes at `addresses` in parallel, and waits for up to `timeout`. Returns the answers of
// the nodes that have proved that they know the secret of `node`. If `claimer` is not empty, the
// ping also tells those nodes that they belong in the group of the server at the address `claimer`.
// Each node reports that to its own server as the event +claimed.
std::map<std::string, NodeFacts> ProbeNodes(const Node& node,
                                            const std::set<std::string>& addresses,
                                            absl::Duration timeout,
                                            const std::string& claimer = {});

// Returns the error that Node::Open returns if OpenSSL does not work. A server must ask first,
// because it derives secrets and probes other servers before it opens its node.
absl::Status CheckCryptography();

// Like ProbeNodes, but for a server that has no node yet. Uses the group and the credentials in
// `options`, and opens no port. Returns kUnavailable if no proven answer comes within two seconds.
absl::StatusOr<NodeFacts> ProbeBeforeOpen(const Options& options, const std::string& address);

// Makes `node` the master of a new group, with the data that it has. Its former group continues
// without it. If the node must first reload its data after an interrupted full sync, it becomes
// master after this call returns. After kDeadlineExceeded the outcome is unknown.
// REQUIRES: `node` belongs to a group.
absl::Status Detach(Node& node, absl::Duration timeout);

// Returns true if the data set of `node` was ever written to, or if that cannot be determined. An
// empty data set may still have writes: it may have been flushed, or unloaded for a full sync. May
// read the disk.
bool MayHaveWrites(const Node& node);

// Like Admin::Backup, but leaves no room for later writes of `node`, which the caller is about to
// close and remove. Runs on the caller's thread.
absl::Status MakeFinalBackup(Node& node, const std::string& dir, const TaskOptions& work);

// Closes `node` without a time limit, and returns its data for NodeRoute::backup. The result owns
// the node, so nothing is copied and nothing can fail.
std::shared_ptr<const engine::Engine> CloseAndKeepData(std::unique_ptr<Node> node);

// Says whether a data directory holds writes that a given node does not have on its own disk.
enum class ExtraWrites {
  kNoLog,    // The directory has no log record at all.
  kNone,     // The directory's log has no write that the node lacks.
  kTail,     // The logs share a prefix, after which the directory has writes of its own.
  kUnknown,  // The directory has unrelated data, is damaged, or is in use by a node.
};
// Compares the log in `data_dir` with the log of `node`, without loading the keys. A null `node`
// stands for a node without data.
ExtraWrites ExtraWritesIn(const std::string& data_dir, const Node* node = nullptr);

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_INTERNAL_SERVER_NODE_H_
