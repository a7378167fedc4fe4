// Forwarded writes over gRPC: both ends of proto/forwarding.proto. One
// stream carries all writes from a node to its master; no thread waits for a
// write.
#ifndef VIGIL_INTERNAL_FORWARD_GRPC_FORWARDING_H_
#define VIGIL_INTERNAL_FORWARD_GRPC_FORWARDING_H_

#include <cstddef>
#include <memory>

#include "replication/auth/credentials.h"
#include "vigil/internal/forward/forward_transport.h"

namespace vigil::replication {
class Authenticator;
class GrpcLoop;
class GrpcService;
}  // namespace vigil::replication

namespace vigil {

// The node's end. `message_bytes_max` is the largest message that a peer may
// send. A connection is given up when its requests without an answer have more
// than `unanswered_bytes_max`, or are far more than a session has slots.
// `loop` and `credentials` must outlive it; a connection keeps the credentials
// with which it was opened.
std::unique_ptr<ForwardTransport> MakeGrpcForwardTransport(
    replication::GrpcLoop& loop, const replication::Credentials& credentials,
    size_t message_bytes_max, size_t unanswered_bytes_max);

// The master's end. Both arguments must outlive it. `authenticator` decides who may use
// it.
std::unique_ptr<replication::GrpcService> MakeForwardService(
    ForwardHandler& handler, replication::Authenticator& authenticator);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_FORWARD_GRPC_FORWARDING_H_
