// The admin service over gRPC, with health checking and reflection: both ends of
// proto/admin/.
//
// gRPC's own health service and reflection are switched on for all servers of a
// process, have threads of their own, and answer strangers. So they are not used.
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

// The client's end. `loop` and `credentials` must outlive it.
std::unique_ptr<AdminTransport> MakeGrpcAdminTransport(replication::GrpcLoop& loop,
                                                       const replication::Credentials& credentials,
                                                       size_t message_bytes_max);

// The node's end. Both arguments must outlive it.
std::unique_ptr<replication::GrpcService> MakeAdminService(
    AdminServer& server, replication::Authenticator& authenticator);

}  // namespace vigil::admin

#endif  // VIGIL_INTERNAL_RPC_GRPC_ADMIN_H_
