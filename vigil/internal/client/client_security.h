// How a client or a witness proves itself to the nodes.
#ifndef VIGIL_INTERNAL_CLIENT_CLIENT_SECURITY_H_
#define VIGIL_INTERNAL_CLIENT_CLIENT_SECURITY_H_

#include "absl/status/statusor.h"
#include "replication/auth/security.h"
#include "vigil/client.h"

namespace vigil {

// kInvalidArgument: a file cannot be read, or the certificate and the key do not fit.
absl::StatusOr<replication::Security> SecurityOf(const ClientOptions& options);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CLIENT_CLIENT_SECURITY_H_
