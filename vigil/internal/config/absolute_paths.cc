#include "vigil/internal/config/absolute_paths.h"

#include <filesystem>
#include <system_error>
#include <utility>

namespace vigil {

std::string AbsolutePath(const std::string& path) {
  if (path.empty()) return path;
  std::error_code error;
  const std::filesystem::path absolute = std::filesystem::absolute(path, error);
  // The working directory was removed: the first use of the path reports that.
  return error ? path : absolute.string();
}

SecurityOptions WithAbsolutePaths(SecurityOptions security) {
  if (!security.tls) return security;
  TlsOptions& tls = *security.tls;
  for (std::string* file : {&tls.certificate_file, &tls.key_file,
                            &tls.authority_file, &tls.client_certificate_file,
                            &tls.client_key_file, &tls.authority_directory})
    *file = AbsolutePath(*file);
  return security;
}

// Those of Unix sockets are valid only if they are absolute.
Options WithAbsolutePaths(Options options) {
  options.data_dir = AbsolutePath(options.data_dir);
  options.security = WithAbsolutePaths(std::move(options.security));
  return options;
}

}  // namespace vigil
