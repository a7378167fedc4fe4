// Authentication over gRPC: both ends of proto/admission.proto, and the check
// with which every handler of every other service begins.
#ifndef VIGIL_REPLICATION_NET_GRPC_AUTHENTICATION_H_
#define VIGIL_REPLICATION_NET_GRPC_AUTHENTICATION_H_

#include <grpcpp/grpcpp.h>

#include <functional>
#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/base/clock.h"
#include "engine/base/logger.h"
#include "replication/auth/credentials.h"
#include "replication/net/connection_table.h"
#include "replication/net/grpc_connection.h"
#include "replication/net/grpc_service.h"

namespace vigil::replication {

// The dialled node's side.
//
// Thread-safe. Lifetime: it must outlive the services that call it. The
// arguments of the factory must outlive it.
class Authenticator : public GrpcService {
 public:
  // Every handler calls this first. OK if no authentication is required, or if
  // the caller has authenticated on this connection under the current
  // credentials. Otherwise the handler returns this status at once, so the
  // caller has learnt and changed nothing. PERMISSION_DENIED: the caller is a
  // client, and has less access than `needed`.
  virtual grpc::Status Authenticate(const grpc::ServerContextBase& context,
                                    Access needed = Access::kMember) = 0;

  // For the server. It learns here which connections have authenticated.
  virtual ConnectionTable& connections() = 0;
};

// `address` is where the other members reach this node. Logs refusals, each at
// most once a minute.
std::unique_ptr<Authenticator> MakeAuthenticator(const Credentials& credentials,
                                                 std::string address,
                                                 const Clock& clock,
                                                 Logger logger);

// The dialling node's side. It makes two calls, and gets a pass for the other
// calls on that channel. Use it only if Security::requires_authentication().
class AuthenticationCall {
 public:
  // Calls `done` once, on a thread of the loop, and at the latest a moment after
  // `deadline` or Cancel(). kUnauthenticated: one side refused the other. kUnavailable
  // also if the address is redirected: a new connection will follow.
  static std::shared_ptr<AuthenticationCall> Start(
      GrpcLoop& loop, const GrpcConnection& connection, absl::Time deadline,
      std::function<void(absl::StatusOr<std::string> pass)> done);

  virtual ~AuthenticationCall() = default;
  virtual void Cancel() = 0;
};

// Sends the pass along with a call.
void ShowPass(const std::string& pass, grpc::ClientContext& context);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_NET_GRPC_AUTHENTICATION_H_
