// Authentication over gRPC: both ends of proto/admission.proto, and the check with which every
// handler of every other service begins.
#ifndef VIGIL_REPLICATION_NET_GRPC_AUTHENTICATION_H_
#define VIGIL_REPLICATION_NET_GRPC_AUTHENTICATION_H_

#include <grpcpp/grpcpp.h>

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "engine/base/logger.h"
#include "engine/concurrency/clock.h"
#include "replication/auth/credentials.h"
#include "replication/net/connection_table.h"
#include "replication/net/grpc_service.h"
#include "replication/net/grpc_unary.h"

namespace vigil::replication {

// The authorization of a call that stays open, such as a stream. It does not record which
// credential the caller used. So revoking any member credential ends the grants of all members, and
// likewise for clients. A caller whose own credential is still valid simply calls again.
struct AccessGrant {
  bool is_revoked() const { return credentials->HasRevokedSince(version, is_member); }

  const Credentials* credentials = nullptr;
  uint64_t version = 0;  // The version of the credentials when the call began.
  bool is_member = false;
};

inline absl::Status RevokedError() {
  return absl::UnavailableError("the node's credentials have changed; authenticate again");
}

// The server side of authentication.
//
// Thread-safety: thread-safe.
// Lifetime: the Authenticator must outlive the services that call it. The arguments of
// MakeAuthenticator must outlive the Authenticator.
class Authenticator : public GrpcService {
 public:
  // Every handler calls this first. Returns OK if no authentication is required, or if the caller
  // has authenticated on this connection under the current credentials. Returns kPermissionDenied
  // if the caller has less access than `needed`. The handler must return any error immediately, so
  // that the caller learns and changes nothing.
  virtual absl::Status Authenticate(const grpc::ServerContextBase& context,
                                    Access needed = Access::kMember) = 0;

  // Returns the table from which the server learns which connections have authenticated.
  virtual ConnectionTable& connections() = 0;

  // Works as Authenticate does, for a call that stays open.
  virtual absl::StatusOr<AccessGrant> Grant(const grpc::ServerContextBase& context,
                                            Access needed) = 0;

  // Returns how many callers have been refused for a wrong or missing credential.
  virtual uint64_t failed_logins() const = 0;
};

// `address` is where the other members reach this node. The Authenticator logs each distinct
// refusal at most once a minute.
std::unique_ptr<Authenticator> MakeAuthenticator(const Credentials& credentials,
                                                 std::string address, const Clock& clock,
                                                 Logger logger);

// The client side of authentication. RequestSessionToken makes two calls to obtain a session token
// for later calls on the same connection. Use it only if Security::requires_authentication().
//
// Calls `done` once, as UnaryCaller::Call does. The error is kUnauthenticated if either side
// rejected the other. It is kUnavailable if the peer redirects to another address, which the next
// connection will dial.
using SessionTokenReceived = std::function<void(const absl::StatusOr<std::string>&)>;
void RequestSessionToken(UnaryCaller& caller, SessionTokenReceived done);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_GRPC_AUTHENTICATION_H_
