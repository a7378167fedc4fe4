// The gRPC side of a node, in two parts, because the layers stand between them:
//
//   NodeServices ─▶ replicator, monitor, forwarding ─▶ NodeTransports
//   calls from other nodes                             calls to other nodes
#ifndef VIGIL_NODE_NODE_NETWORK_H_
#define VIGIL_NODE_NODE_NETWORK_H_

#include <memory>

#include "absl/status/status.h"
#include "engine/base/clock.h"
#include "engine/base/logger.h"
#include "replication/auth/credentials.h"
#include "replication/net/grpc_authentication.h"
#include "replication/net/grpc_server.h"
#include "replication/protocol/transport.h"
#include "replication/replicator.h"
#include "sentinel/monitor.h"
#include "vigil/forward/forward_transport.h"
#include "vigil/options.h"
#include "vigil/rpc/admin_server.h"

namespace vigil {

// Lifetime: `credentials` must outlive it.
struct NodeTransports {
  NodeTransports(const Options& options,
                 const replication::Credentials& credentials);

  replication::GrpcServer server;  // first: its loop carries the others
  std::unique_ptr<replication::Transport> streams;
  const std::unique_ptr<ForwardTransport> to_master;
  std::unique_ptr<sentinel::Transport> to_sentinels;
};

// Lifetime: the arguments must outlive it. Shut the server down before it is
// destroyed.
class NodeServices {
 public:
  struct Handlers {
    replication::Replicator& replicator;
    sentinel::Monitor& monitor;
    ForwardHandler& forwarding;
    admin::AdminServer& admin;
  };
  NodeServices(const Options& options,
               const replication::Credentials& credentials,
               const Handlers& handlers, const Clock& clock,
               const Logger& logger);

  // Errors: as GrpcServer::Listen. REQUIRES: the server is bound.
  absl::Status ListenOn(replication::GrpcServer& server);

 private:
  const Options& options_;
  const replication::Credentials& credentials_;
  const Logger& logger_;
  const std::unique_ptr<replication::Authenticator> authenticator_;
  const std::unique_ptr<replication::GrpcService> replication_;
  const std::unique_ptr<replication::GrpcService> sentinel_;
  const std::unique_ptr<replication::GrpcService> forwarding_;
  const std::unique_ptr<replication::GrpcService> admin_;
};

}  // namespace vigil

#endif  // VIGIL_NODE_NODE_NETWORK_H_
