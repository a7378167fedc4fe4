// The questions and answers of sentinels over gRPC: the client and the server of
// proto/sentinel.proto.
#ifndef VIGIL_SENTINEL_RPC_GRPC_SENTINEL_H_
#define VIGIL_SENTINEL_RPC_GRPC_SENTINEL_H_

#include <memory>

#include "replication/auth/credentials.h"
#include "sentinel/protocol/transport.h"

namespace vigil::replication {
class Authenticator;
class GrpcLoop;
class GrpcService;
}  // namespace vigil::replication

namespace vigil::sentinel {

// The client. Each peer has a connection of its own, shared with nothing else, so that a ping never
// waits behind bulk data on its way. The client soon retries a refused connection, so that it
// quickly notices whether a process is dead or back. `loop` and `credentials` must outlive it; when
// the credentials change, it connects anew.
std::unique_ptr<Transport> MakeGrpcTransport(replication::GrpcLoop& loop,
                                             const replication::Credentials& credentials);

// The server. No thread waits while an answer is prepared. Both arguments must outlive it. The
// shutdown of the gRPC server waits until every question is answered, so stop the answerer first.
std::unique_ptr<replication::GrpcService> MakeSentinelService(
    Answerer& answerer, replication::Authenticator& authenticator);

}  // namespace vigil::sentinel

#endif  // VIGIL_SENTINEL_RPC_GRPC_SENTINEL_H_
