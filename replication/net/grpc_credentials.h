// Makes all gRPC channels and server credentials: insecure, or TLS with the
// current material of a Credentials.
//
// Who checks what: the dialling node checks the other's certificate in the TLS
// handshake, so it sends nothing to a stranger. The dialled node completes the
// handshake, and checks the certificate when the other authenticates
// (grpc_authentication.h), before it answers anything else. If it broke off a TLS
// 1.3 handshake instead, the other side would see only a closed connection, as
// if the process had died, and gRPC would print the reason only to standard
// error. In both cases the handshake proves that the other side holds the
// certificate's key.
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
// these credentials: make another one for newer ones.
std::shared_ptr<grpc::Channel> MakeChannel(const std::string& address,
                                           const Security& security,
                                           size_t message_bytes_max,
                                           grpc::ChannelArguments arguments,
                                           bool decompress = false);

// Each connection uses the material that is current when it is accepted.
// `credentials` and the result must outlive the server.
std::shared_ptr<grpc::ServerCredentials> MakeServerCredentials(
    const Credentials& credentials);

// gRPC and Abseil have the same numbers for their codes.
inline grpc::Status ToGrpc(const absl::Status& status) {
  return {static_cast<grpc::StatusCode>(status.code()),
          std::string(status.message())};
}

// Why a call failed, in words that say which side refused. kUnauthenticated:
// one side did. Other errors that the peer returned keep their code.
absl::Status FailureInWords(const grpc::Status& status,
                            const std::string& address, bool tls);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_GRPC_CREDENTIALS_H_
