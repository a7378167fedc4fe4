// GrpcServer: the network side of a node: the loop that handles all its calls,
// in both directions, and the connections that others make to it.
#ifndef VIGIL_REPLICATION_NET_GRPC_SERVER_H_
#define VIGIL_REPLICATION_NET_GRPC_SERVER_H_

#include <cstddef>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "engine/base/logger.h"
#include "replication/auth/credentials.h"
#include "replication/net/acceptor.h"

namespace grpc {
class ServerCredentials;
}

namespace vigil::replication {

class GrpcLoop;
class GrpcService;

// Lifetime: all that uses loop() must have ended before it is destroyed.
class GrpcServer {
 public:
  GrpcServer();
  ~GrpcServer();

  GrpcLoop& loop() { return *loop_; }

  // Takes `address`, so that port() is known before the services are built.
  // Connections wait until Listen(). kUnavailable: the port is taken, the
  // address is not this machine's, or the Unix socket cannot be used.
  absl::Status Bind(const std::string& address);
  // In its place, if another listens on `port`.
  void Share(int port, ConnectionSource source) {
    port_ = port;
    source_ = std::move(source);
  }
  int port() const { return port_; }  // 0: a Unix socket

  // Serves on `address`. Call it once, after Bind(address). The services and the
  // credentials must live until Shutdown() has returned. `connections` are those
  // of the services' Authenticator.
  absl::Status Listen(const std::string& address, const std::vector<GrpcService*>& services,
                      ConnectionTable& connections, const Credentials& credentials,
                      size_t message_bytes_max, Logger logger);
  // What Bind() has bound.
  const std::vector<std::string>& endpoints() const { return endpoints_; }
  // Returns true if other machines may be able to reach one of the endpoints.
  bool is_exposed() const;

  // Refuses new calls, cancels those under way, and waits for their handlers.
  // Idempotent.
  void Shutdown();

 private:
  std::shared_ptr<grpc::ServerCredentials> credentials_;
  const std::unique_ptr<GrpcLoop> loop_;
  std::unique_ptr<ListeningSockets> sockets_;  // until the acceptor has them
  ConnectionSource source_;
  std::unique_ptr<Acceptor> acceptor_;
  int port_ = 0;
  std::vector<std::string> endpoints_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_GRPC_SERVER_H_
