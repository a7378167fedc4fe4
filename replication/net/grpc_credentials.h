// Makes all gRPC channels and server credentials: insecure, or TLS with the
// current material of a Credentials.
//
// Each side checks the other's certificate in the TLS handshake, so nothing is
// sent to a stranger, and nothing of a stranger reaches HTTP/2. The dialling node
// can say why it refuses. If it is refused itself, it may see only a closed
// connection, as if the process had died, and gRPC prints the reason to the
// other's standard error.
#ifndef VIGIL_REPLICATION_NET_GRPC_CREDENTIALS_H_
#define VIGIL_REPLICATION_NET_GRPC_CREDENTIALS_H_

#include <grpcpp/grpcpp.h>

#include <cstddef>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "replication/auth/credentials.h"

namespace vigil::replication {

// Makes a channel to a member, with a connection of its own.
// `message_bytes_max` bounds messages in both directions. The channel keeps
// these credentials: make another one for newer ones. `target`, if given, is the
// URI that gRPC dials in place of `address` (grpc_connection.h).
std::shared_ptr<grpc::Channel> MakeChannel(const std::string& address, const Security& security,
                                           size_t message_bytes_max,
                                           grpc::ChannelArguments arguments,
                                           bool decompress = false, const std::string& target = {});

// Each connection uses the material that is current when it is accepted.
// `credentials` and the result must outlive the server.
std::shared_ptr<grpc::ServerCredentials> MakeServerCredentials(const Credentials& credentials);

// gRPC and Abseil have the same numbers for their codes.
inline grpc::Status ToGrpc(const absl::Status& status) {
  return {static_cast<grpc::StatusCode>(status.code()), std::string(status.message())};
}

// Why a call failed, in words that say which side refused. kUnauthenticated:
// one side did. Other errors that the peer returned keep their code.
absl::Status FailureInWords(const grpc::Status& status, const std::string& address, bool tls);

// Whether no connection came about, in a way that may mean that the peer is of the other kind:
// without TLS if `tls`, else with it. Never if the port is closed, or if a connection that was
// made has ended: those tell a sentinel that a process has died.
bool SuggestsOtherKind(const grpc::Status& status, bool tls);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_GRPC_CREDENTIALS_H_
