// The stream between a replica and its master over gRPC: both ends of the
// service in proto/replication.proto.
#ifndef VIGIL_REPLICATION_RPC_GRPC_REPLICATION_H_
#define VIGIL_REPLICATION_RPC_GRPC_REPLICATION_H_

#include <cstddef>
#include <memory>

#include "replication/auth/credentials.h"
#include "replication/protocol/transport.h"

namespace vigil::replication {

class Authenticator;
class GrpcLoop;
class GrpcService;

// The replica's end: dials a master with the credentials that are current then.
// `loop` and `credentials` must outlive it. `message_bytes_max` bounds a message
// of the peer. If one side refuses the other's credentials, the link delivers a
// Refused that says so.
std::unique_ptr<Transport> MakeGrpcTransport(GrpcLoop& loop, const Credentials& credentials,
                                             size_t message_bytes_max);

// The master's end: accepts replicas. `acceptor` and `authenticator` must
// outlive it.
// `compress`: compresses messages that are large enough to be worth it.
std::unique_ptr<GrpcService> MakeLinkService(LinkAcceptor& acceptor, Authenticator& authenticator,
                                             bool compress = false);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_RPC_GRPC_REPLICATION_H_
