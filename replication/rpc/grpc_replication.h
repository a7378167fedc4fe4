// The stream between a replica and its master over gRPC: both ends of the service in
// proto/replication.proto.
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

// Returns the replica's end, which dials a master with the credentials current at that time. `loop`
// and `credentials` must outlive the transport. `message_bytes_max` limits the size of received
// messages. If either side rejects the other's credentials, the link delivers a Refused message
// with the reason.
std::unique_ptr<Transport> MakeGrpcTransport(GrpcLoop& loop, const Credentials& credentials,
                                             size_t message_bytes_max);

// Returns the master's end, which accepts replicas. `acceptor` and `authenticator` must outlive the
// service. If `compress` is true, all but small messages are compressed.
std::unique_ptr<GrpcService> MakeLinkService(LinkAcceptor& acceptor, Authenticator& authenticator,
                                             bool compress = false);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_RPC_GRPC_REPLICATION_H_
