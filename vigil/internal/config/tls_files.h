// Reads the files that TlsOptions name, for a node or a client.
#ifndef VIGIL_INTERNAL_CONFIG_TLS_FILES_H_
#define VIGIL_INTERNAL_CONFIG_TLS_FILES_H_

#include <string>

#include "absl/status/statusor.h"
#include "replication/auth/security.h"
#include "vigil/security.h"

namespace vigil {

// Does not check the contents. kInvalidArgument names the option, after `prefix`.
absl::StatusOr<replication::TlsMaterial> ReadTlsFiles(
    const TlsOptions& tls, const std::string& prefix);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONFIG_TLS_FILES_H_
