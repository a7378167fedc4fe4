#include "vigil/internal/config/option_files.h"

#include <fnmatch.h>

#include <filesystem>
#include <system_error>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/text_file.h"
#include "replication/auth/openssl_certificate.h"
#include "replication/auth/openssl_random.h"

namespace vigil {
namespace {

// Reads the files that `tls` names, without checking their contents. If a file cannot be read,
// returns kInvalidArgument with `prefix` and the name of the option.
absl::StatusOr<replication::TlsMaterial> ReadTlsFiles(const TlsOptions& tls,
                                                      const std::string& prefix) {
  replication::TlsMaterial material{tls.certificate_pem, tls.key_pem, tls.ca_pem};
  for (const auto& [option, file, pem] :
       {std::tuple("certificate_file", tls.certificate_file, &material.certificate),
        {"key_file", tls.key_file, &material.key},
        {"ca_file", tls.ca_file, &material.authority},
        {"client_certificate_file", tls.client_certificate_file, &material.client_certificate},
        {"client_key_file", tls.client_key_file, &material.client_key}}) {
    if (file.empty()) continue;
    const absl::StatusOr<std::string> text = ReadTextFile(file);
    *pem = text.value_or("");
    if (pem->empty())
      return absl::InvalidArgumentError(
          absl::StrCat(prefix, option, " is '", file, "', which cannot be read",
                       text.ok() ? "" : ": ", text.status().message()));
  }
  // Append the CA certificates in ca_directory, which have the names that `openssl rehash` gives
  // them. As in OpenSSL, a missing directory counts as empty.
  std::error_code error;
  for (std::filesystem::directory_iterator each(tls.ca_directory, error), end; each != end;
       each.increment(error)) {
    if (fnmatch("????????.[0-9]", each->path().filename().c_str(), 0) == 0)
      material.authority += "\n" + ReadTextFile(each->path()).value_or("");
  }
  return material;
}

}  // namespace

std::string AbsolutePath(const std::string& path) {
  if (path.empty()) return path;
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  // Keep the relative path after an error, which means that the working directory was removed. The
  // first use of the path will report the problem.
  return error ? path : absolute.string();
}

std::optional<TlsOptions> WithAbsolutePaths(std::optional<TlsOptions> tls) {
  if (!tls) return tls;
  for (std::string* file :
       {&tls->certificate_file, &tls->key_file, &tls->ca_file, &tls->client_certificate_file,
        &tls->client_key_file, &tls->ca_directory})
    *file = AbsolutePath(*file);
  return tls;
}

SecurityOptions WithAbsolutePaths(SecurityOptions security) {
  security.tls = WithAbsolutePaths(std::move(security.tls));
  return security;
}

// The paths of Unix sockets need no conversion, because only absolute socket paths are valid.
Options WithAbsolutePaths(Options options) {
  options.data_dir = AbsolutePath(options.data_dir);
  options.security = WithAbsolutePaths(std::move(options.security));
  return options;
}

absl::StatusOr<replication::TlsMaterial> CertificatesOf(const TlsOptions& tls) {
  auto material = ReadTlsFiles(tls, "security.tls.");
  if (!material.ok()) return material;
  const absl::Status fits = replication::CheckMaterial(*material, tls.client_certificates);
  if (fits.ok()) return material;
  const std::string& file = tls.certificate_file;
  return absl::InvalidArgumentError(
      absl::StrCat("security.tls", file.empty() ? "" : ".certificate_file '" + file + "'", ": ",
                   fits.message()));
}

absl::StatusOr<replication::TlsMaterial> ClientCertificatesOf(const TlsOptions& tls) {
  const auto read = ReadTlsFiles(tls, "tls.");
  if (!read.ok()) return read.status();
  replication::TlsMaterial material = read->ForDialling();
  const absl::Status fits = replication::CheckClientMaterial(material);
  if (fits.ok()) return material;
  return absl::InvalidArgumentError(absl::StrCat("tls: ", fits.message()));
}

absl::StatusOr<replication::Security> SecurityOf(const SecurityOptions& options) {
  using replication::Access;
  static_assert(static_cast<Access>(ClientAccess::kAdmin) == Access::kAdmin);
  replication::Security security{.secrets = options.secrets};
  for (const auto& [secret, access] : options.clients)
    security.clients.push_back({secret, static_cast<Access>(access)});
  if (!options.tls) return security;
  auto material = CertificatesOf(*options.tls);
  if (!material.ok()) return material.status();
  security.tls = true;
  security.material = *std::move(material);
  security.client_certificates = options.tls->client_certificates;
  security.check_host = options.tls->check_host;
  security.tls_is_optional = options.tls->optional;
  return security;
}

absl::StatusOr<replication::Security> SecurityOf(const ClientOptions& options) {
  replication::Security security;
  if (options.secret.empty() && !options.tls) return security;
  if (absl::Status s = replication::CheckOpenSsl(); !s.ok()) return s;
  if (!options.secret.empty()) security.secrets = {options.secret};
  if (!options.tls) return security;
  const TlsOptions& tls = *options.tls;
  const auto material = ClientCertificatesOf(tls);
  if (!material.ok()) return material.status();
  security.material = *material;
  security.tls = true;
  security.client_certificates = !material->certificate.empty() || !material->key.empty();
  security.check_host = tls.check_host;
  security.tls_is_optional = tls.optional;
  return security;
}

}  // namespace vigil
