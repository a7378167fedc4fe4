// GrpcServer: the network side of a node. It owns the event loop for incoming and outgoing calls,
// and accepts incoming connections.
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

// Lifetime: all users of loop() must have finished before the server is destroyed.
class GrpcServer {
 public:
  GrpcServer();
  ~GrpcServer();

  GrpcLoop& loop() { return *loop_; }

  // Binds `address`, so that port() is known before the services are built. Connections are not
  // accepted until Listen(). Returns kUnavailable if the port is in use, the address is not local,
  // or the Unix socket cannot be used.
  absl::Status Bind(const std::string& address);
  // Call this instead of Bind() if another component listens on `port` and supplies the
  // connections.
  void Share(int port, ConnectionSource source) {
    port_ = port;
    source_ = std::move(source);
  }
  int port() const { return port_; }  // Returns 0 for a Unix socket.

  // Starts serving on `address`. Call this once, after Bind() or Share(). The services and the
  // credentials must live until Shutdown() has returned. `connections` is the table of the
  // services' Authenticator.
  absl::Status Listen(const std::string& address, const std::vector<GrpcService*>& services,
                      ConnectionTable& connections, const Credentials& credentials,
                      size_t message_bytes_max, Logger logger);
  // Returns the endpoints that Bind() has bound.
  const std::vector<std::string>& endpoints() const { return endpoints_; }
  // Returns true if other machines may be able to reach one of the endpoints.
  bool is_exposed() const;

  // Refuses new calls, cancels the calls in flight, and waits for their handlers. Idempotent.
  void Shutdown();

 private:
  std::shared_ptr<grpc::ServerCredentials> credentials_;
  const std::unique_ptr<GrpcLoop> loop_;
  std::unique_ptr<ListeningSockets> sockets_;  // Listen() moves these to the acceptor.
  ConnectionSource source_;
  std::unique_ptr<Acceptor> acceptor_;
  ConnectionTable* connections_ = nullptr;  // Set from Listen() until Shutdown().
  int port_ = 0;
  std::vector<std::string> endpoints_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_GRPC_SERVER_H_
