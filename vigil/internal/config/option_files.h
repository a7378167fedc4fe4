// The files that the options of a node or a client name.
#ifndef VIGIL_INTERNAL_CONFIG_OPTION_FILES_H_
#define VIGIL_INTERNAL_CONFIG_OPTION_FILES_H_

#include <string>

#include "absl/status/statusor.h"
#include "replication/auth/security.h"
#include "vigil/client.h"
#include "vigil/options.h"
#include "vigil/security.h"

namespace vigil {

// A relative path means what it meant at the call that brought it, wherever the
// process goes later with chdir(). So call these on the caller's thread.
// An empty path stays empty. Follows no links: a link to certificates may be
// pointed to new ones later.
std::string AbsolutePath(const std::string& path);
SecurityOptions WithAbsolutePaths(SecurityOptions security);
Options WithAbsolutePaths(Options options);

// How a node, or a client or witness, proves itself. kInvalidArgument: the
// certificates cannot be read, or do not fit together.
absl::StatusOr<replication::Security> SecurityOf(const SecurityOptions& options);
absl::StatusOr<replication::Security> SecurityOf(const ClientOptions& options);
// Of a node's, only the certificates.
absl::StatusOr<replication::TlsMaterial> CertificatesOf(const TlsOptions& tls);

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONFIG_OPTION_FILES_H_
