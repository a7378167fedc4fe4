// Forwarded writes over gRPC: both ends of proto/forwarding.proto. One stream carries all writes
// from a node to its master; no thread waits for a write.
#ifndef VIGIL_INTERNAL_FORWARD_GRPC_FORWARDING_H_
#define VIGIL_INTERNAL_FORWARD_GRPC_FORWARDING_H_

#include <cstddef>
#include <functional>
#include <memory>

#include "replication/auth/credentials.h"
#include "vigil/internal/forward/forward_transport.h"

namespace vigil::replication {
class Authenticator;
class GrpcLoop;
class GrpcService;
}  // namespace vigil::replication

namespace vigil {

// Returns the sender's side. `message_bytes_max` is the largest message that a peer may send.
// `loop` and `credentials` must outlive the result. A connection keeps the credentials with which
// it was opened.
std::unique_ptr<ForwardTransport> MakeGrpcForwardTransport(
    replication::GrpcLoop& loop, const replication::Credentials& credentials,
    size_t message_bytes_max);

// Returns the master's side. `handler` and `authenticator` must outlive the result. `authenticator`
// decides who may use the service. A command larger than `command_bytes_max()` is refused, and is
// not kept in memory.
std::unique_ptr<replication::GrpcService> MakeForwardService(
    ForwardHandler& handler, replication::Authenticator& authenticator,
    std::function<size_t()> command_bytes_max);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_GRPC_FORWARDING_H_
