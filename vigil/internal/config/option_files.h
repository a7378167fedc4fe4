// Resolves and reads the files that the options of a node or a client name.
#ifndef VIGIL_INTERNAL_CONFIG_OPTION_FILES_H_
#define VIGIL_INTERNAL_CONFIG_OPTION_FILES_H_

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "replication/auth/security.h"
#include "vigil/client.h"
#include "vigil/options.h"
#include "vigil/security.h"

namespace vigil {

// These functions make paths absolute, so that a later chdir() does not change their meaning. Call
// them on the application's thread, during the call that supplies the path. An empty path stays
// empty. Symbolic links are not resolved, because a link to certificates may later point to new
// files.
std::string AbsolutePath(const std::string& path);
std::optional<TlsOptions> WithAbsolutePaths(std::optional<TlsOptions> tls);
SecurityOptions WithAbsolutePaths(SecurityOptions security);
Options WithAbsolutePaths(Options options);

// Returns the credentials with which a node, a client or a witness authenticates itself. Returns
// kInvalidArgument if the certificates and keys cannot be read or do not match. For a client
// with a secret or TLS, also returns the error of CheckOpenSsl().
absl::StatusOr<replication::Security> SecurityOf(const SecurityOptions& options);
absl::StatusOr<replication::Security> SecurityOf(const ClientOptions& options);
// Reads and checks only the TLS certificates and keys of a node, and of a client or a witness.
absl::StatusOr<replication::TlsMaterial> CertificatesOf(const TlsOptions& tls);
absl::StatusOr<replication::TlsMaterial> ClientCertificatesOf(const TlsOptions& tls);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONFIG_OPTION_FILES_H_
