// SharedPort: a TCP port of the application on which a node is reached, too. The
// application accepts the connections, and gives those of gRPC to the node. This is how
// vigil-server gets by with Redis' port.
#ifndef VIGIL_INTERNAL_SHARED_PORT_H_
#define VIGIL_INTERNAL_SHARED_PORT_H_

#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "vigil/node.h"

#pragma GCC visibility push(default)
namespace vigil {

// A node makes one call at a time, on threads of its own. None may wait or throw.
class SharedPort {
 public:
  virtual ~SharedPort() = default;

  // Called when the node has loaded its data; an error is that of its start. Returns a
  // descriptor, which stays the port's, that is readable while Accept has work to do.
  virtual absl::StatusOr<int> Listen() = 0;
  // Returns the node's new connections, if any: non-blocking sockets from which nothing
  // has been read. The node closes them.
  virtual std::vector<int> Accept() = 0;
  // This node will not call Accept again.
  virtual void Leave() = 0;
};

// As Node::Open, but the node opens no port, unless `port` is null. Its address in
// Options::members must lead to `port`; Options::listen only names it in the status.
absl::StatusOr<std::unique_ptr<Node>> OpenOnSharedPort(
    std::shared_ptr<SharedPort> port, const Options& options,
    const WorkOptions& work);

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_INTERNAL_SHARED_PORT_H_
