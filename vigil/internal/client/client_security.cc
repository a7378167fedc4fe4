#include "vigil/internal/client/client_security.h"

#include "absl/strings/str_cat.h"
#include "replication/auth/openssl_certificate.h"
#include "vigil/internal/config/tls_files.h"

namespace vigil {

absl::StatusOr<replication::Security> SecurityOf(const ClientOptions& options) {
  replication::Security security;
  if (!options.secret.empty()) security.secrets = {options.secret};
  if (!options.tls) return security;
  const TlsOptions& tls = *options.tls;
  const auto read = ReadTlsFiles(tls, "tls.");
  if (!read.ok()) return read.status();
  const replication::TlsMaterial material = read->ForDialling();
  security.material = material;
  security.tls = true;
  security.client_certificates =
      !material.certificate.empty() || !material.key.empty();
  security.check_host = tls.check_host;
  const absl::Status fits = replication::CheckClientMaterial(material);
  if (fits.ok()) return security;
  return absl::InvalidArgumentError(absl::StrCat("tls: ", fits.message()));
}

}  // namespace vigil
