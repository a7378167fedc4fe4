#include "vigil/internal/config/tls_files.h"

#include <fnmatch.h>

#include <filesystem>
#include <system_error>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "engine/base/input_file.h"

namespace vigil {

absl::StatusOr<replication::TlsMaterial> ReadTlsFiles(
    const TlsOptions& tls, const std::string& prefix) {
  replication::TlsMaterial material{tls.certificate_pem, tls.key_pem,
                                    tls.authority_pem};
  for (const auto& [option, file, pem] :
       {std::tuple("certificate_file", tls.certificate_file,
                   &material.certificate),
        {"key_file", tls.key_file, &material.key},
        {"authority_file", tls.authority_file, &material.authority},
        {"client_certificate_file", tls.client_certificate_file,
         &material.client_certificate},
        {"client_key_file", tls.client_key_file, &material.client_key}}) {
    if (file.empty()) continue;
    *pem = ReadWholeFile(file).value_or("");
    if (pem->empty())
      return absl::InvalidArgumentError(absl::StrCat(
          prefix, option, " is '", file, "', which cannot be read"));
  }
  std::error_code error;  // as for OpenSSL, a missing folder is an empty one
  for (std::filesystem::directory_iterator each(tls.authority_directory, error),
       end;
       each != end; each.increment(error)) {
    if (fnmatch("????????.[0-9]", each->path().filename().c_str(), 0) == 0)
      material.authority += "\n" + ReadWholeFile(each->path()).value_or("");
  }
  return material;
}

}  // namespace vigil
