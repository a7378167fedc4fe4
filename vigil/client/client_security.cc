#include "vigil/client/client_security.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/input_file.h"
#include "replication/auth/openssl_certificate.h"

namespace vigil {

absl::StatusOr<replication::Security> SecurityOf(const ClientOptions& options) {
  replication::Security security;
  if (!options.secret.empty()) security.secrets = {options.secret};
  if (!options.tls) return security;
  const TlsOptions& tls = *options.tls;
  replication::TlsMaterial& material = security.material;
  material = {tls.certificate_pem, tls.key_pem, tls.authority_pem};
  for (const auto& [file, pem] :
       {std::pair(tls.certificate_file, &material.certificate),
        std::pair(tls.key_file, &material.key),
        std::pair(tls.authority_file, &material.authority),
        std::pair(tls.client_certificate_file, &material.certificate),
        std::pair(tls.client_key_file, &material.key)}) {
    if (file.empty()) continue;
    *pem = ReadWholeFile(file).value_or("");
    if (pem->empty())
      return absl::InvalidArgumentError(
          absl::StrCat("tls: '", file, "' cannot be read"));
  }
  security.tls = true;
  security.client_certificates =
      !material.certificate.empty() || !material.key.empty();
  security.check_host = tls.check_host;
  const absl::Status fits = replication::CheckClientMaterial(material);
  if (fits.ok()) return security;
  return absl::InvalidArgumentError(absl::StrCat("tls: ", fits.message()));
}

}  // namespace vigil
