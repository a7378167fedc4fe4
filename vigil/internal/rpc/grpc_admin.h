// The admin service over gRPC, with health checking and reflection: both ends of proto/admin/.
//
// gRPC's built-in health and reflection services are not used. They are enabled for all servers of
// a process at once, start their own threads, and answer unauthenticated clients.
#ifndef VIGIL_INTERNAL_RPC_GRPC_ADMIN_H_
#define VIGIL_INTERNAL_RPC_GRPC_ADMIN_H_

#include <cstddef>
#include <memory>

#include "replication/auth/credentials.h"
#include "vigil/internal/rpc/admin_transport.h"

namespace vigil::replication {
class Authenticator;
class GrpcLoop;
class GrpcService;
}  // namespace vigil::replication

namespace vigil::admin {

class AdminServer;
class RemovedCommands;

// Returns the client's side. `loop` and `credentials` must outlive the result.
std::unique_ptr<AdminTransport> MakeGrpcAdminTransport(replication::GrpcLoop& loop,
                                                       const replication::Credentials& credentials,
                                                       size_t message_bytes_max);

// Returns the node's side. The arguments must outlive the result. `removed` may be null.
std::unique_ptr<replication::GrpcService> MakeAdminService(
    AdminServer& server, replication::Authenticator& authenticator, const RemovedCommands* removed);

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_GRPC_ADMIN_H_
