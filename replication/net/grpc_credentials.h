// Makes all gRPC channels and server credentials: insecure, or TLS with the current material of a
// Credentials.
//
// Each side checks the other's certificate in the TLS handshake. So no data is sent to an untrusted
// peer, and no data from such a peer reaches HTTP/2. A dialling node that rejects a certificate can
// report the reason. A dialling node whose own certificate is rejected may see only a closed
// connection, as if the peer had died. gRPC then prints the reason to the peer's standard error.
#ifndef VIGIL_REPLICATION_NET_GRPC_CREDENTIALS_H_
#define VIGIL_REPLICATION_NET_GRPC_CREDENTIALS_H_

#include <grpcpp/grpcpp.h>

#include <cstddef>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "replication/auth/credentials.h"

namespace vigil::replication {

// Creates a channel to a member, with its own TCP connection. `message_bytes_max` limits messages
// in both directions. The channel keeps using `security`, so new credentials need a new channel.
// `target`, if given, is the URI that gRPC dials in place of `address` (grpc_connection.h).
std::shared_ptr<grpc::Channel> MakeChannel(const std::string& address, const Security& security,
                                           size_t message_bytes_max,
                                           grpc::ChannelArguments arguments,
                                           bool decompress = false, const std::string& target = {});

// Returns the credentials for a gRPC server. Each TLS connection uses the certificates that are
// current when it is accepted. `credentials` and the result must outlive the server.
std::shared_ptr<grpc::ServerCredentials> MakeServerCredentials(const Credentials& credentials);

// Converts a status for gRPC, which numbers its codes as Abseil does.
inline grpc::Status ToGrpc(const absl::Status& status) {
  return {static_cast<grpc::StatusCode>(status.code()), std::string(status.message())};
}

// Converts the status of a failed call into a readable error. If either side rejected the other's
// credentials, returns kUnauthenticated with a message that says which side. Other errors from the
// peer keep their code. The system's network errors are in English, whatever the locale is.
absl::Status DescribeCallFailure(const grpc::Status& status, const std::string& address, bool tls);

// True if a failure to connect suggests that the peer expects plaintext (if `tls` is true) or TLS
// (if `tls` is false). Returns false if the port is closed or an established connection has ended,
// because a sentinel relies on these errors to detect a dead process.
bool SuggestsOtherKind(const grpc::Status& status, bool tls);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_GRPC_CREDENTIALS_H_
