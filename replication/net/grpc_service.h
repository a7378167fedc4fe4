// GrpcService: a set of gRPC methods whose calls are handled by a GrpcLoop.
//
// Methods are registered by path, so no generated gRPC code is needed. Generated code would also
// parse requests before the caller is authenticated.
//
// Thread-safety: add all methods before the server starts.
// Lifetime: the service must live until GrpcLoop::StopServer() has returned.
#ifndef VIGIL_REPLICATION_NET_GRPC_SERVICE_H_
#define VIGIL_REPLICATION_NET_GRPC_SERVICE_H_

#include <grpcpp/grpcpp.h>
#include <grpcpp/impl/rpc_service_method.h>
#include <grpcpp/impl/service_type.h>

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "replication/net/grpc_loop.h"

namespace vigil::replication {

struct UnaryReply {
  absl::StatusOr<std::string> bytes;
  // An object that is kept until the reply has been sent, or the call has failed.
  std::shared_ptr<const void> held = nullptr;
};

// A method with one request and one reply. The client side is in grpc_unary.h.
struct UnaryMethod {
  using Respond = std::function<void(UnaryReply)>;

  // Authorizes a call, or returns an error to reject it. If unset, anybody may call.
  std::function<absl::Status(const grpc::ServerContext&)> admit = {};
  // Larger requests are rejected without being parsed, because a parsed request can take thirty
  // times its encoded size.
  size_t request_bytes_max = 0;
  // Handles a request. Must call `respond` exactly once, now or later, on any thread. The context
  // stays valid until then.
  std::function<void(const grpc::ServerContext&, const std::string& request, Respond respond)>
      answer;
};

class GrpcService : public grpc::Service {
 public:
  struct Method {
    GrpcService& service;
    const int number;
    const std::string path;  // gRPC keeps a pointer to it
    // Creates an object that waits for the next call and handles it. When the call arrives, the
    // object first invokes `await` again, for the following call.
    const std::function<void(const Method&)> await;
    GrpcLoop* loop = nullptr;  // Set by Serve().
  };

  void AddUnary(std::string path, UnaryMethod method);
  // Adds a streaming method. `await` must create a GrpcServerStream and call its Await().
  void AddStream(std::string path, std::function<void(const Method&)> await);

  // Starts accepting calls. REQUIRES: the server has started.
  void Serve(GrpcLoop& loop);

  using Service::RequestAsyncBidiStreaming;
  using Service::RequestAsyncClientStreaming;

 private:
  void Add(std::string path, grpc::internal::RpcMethod::RpcType type,
           std::function<void(const Method&)> await);

  std::deque<Method> added_;  // A deque, so that references to its elements stay valid.
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_GRPC_SERVICE_H_
