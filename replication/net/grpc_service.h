// GrpcService: a service whose calls are handled by a GrpcLoop.
#ifndef VIGIL_REPLICATION_NET_GRPC_SERVICE_H_
#define VIGIL_REPLICATION_NET_GRPC_SERVICE_H_

namespace grpc {
class Service;
}

namespace vigil::replication {

class GrpcLoop;

// Lifetime: it must live until GrpcLoop::StopServer() has returned.
class GrpcService {
 public:
  virtual ~GrpcService() = default;

  // What is registered with the server before it starts.
  virtual grpc::Service* service() = 0;
  // Begins to take calls. REQUIRES: the server has started.
  virtual void Serve(GrpcLoop& loop) = 0;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_GRPC_SERVICE_H_
