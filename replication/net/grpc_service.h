// GrpcService: methods whose calls are handled by a GrpcLoop.
//
// A method is added by its path, so no gRPC code is generated. Generated code would
// also parse the request of anybody.
//
// Thread-safety: add all methods before the server starts.
// Lifetime: it must live until GrpcLoop::StopServer() has returned.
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

// A method with one request and one reply. grpc_unary.h has the other end.
struct UnaryMethod {
  using Respond = std::function<void(UnaryReply)>;

  // An error refuses the call. Empty: anybody may call.
  std::function<absl::Status(const grpc::ServerContext&)> admit = {};
  // A request is looked at only if it is admitted and no larger: as objects it can
  // take thirty times its size.
  size_t request_bytes_max = 0;
  // Calls `respond` once, now or later, on any thread. Until then the context lives.
  std::function<void(const grpc::ServerContext&, const std::string& request, Respond respond)>
      answer;
};

class GrpcService : public grpc::Service {
 public:
  struct Method {
    GrpcService& service;
    const int number;
    const std::string path;  // gRPC keeps a pointer to it
    // Makes an object that asks the server for the next call, and handles it. When
    // the call comes, that object first calls this again.
    const std::function<void(const Method&)> await;
    GrpcLoop* loop = nullptr;  // from Serve() on
  };

  void AddUnary(std::string path, UnaryMethod method);
  // `await` makes a GrpcServerStream, and calls its Await().
  void AddStream(std::string path, std::function<void(const Method&)> await);

  // Begins to take calls. REQUIRES: the server has started.
  void Serve(GrpcLoop& loop);

  using Service::RequestAsyncBidiStreaming;
  using Service::RequestAsyncClientStreaming;

 private:
  void Add(std::string path, grpc::internal::RpcMethod::RpcType type,
           std::function<void(const Method&)> await);

  std::deque<Method> added_;  // they do not move
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_GRPC_SERVICE_H_
