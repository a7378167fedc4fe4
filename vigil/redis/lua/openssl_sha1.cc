#include "vigil/redis/lua/openssl_sha1.h"

#include <openssl/evp.h>

#include "absl/strings/escaping.h"

namespace vigil::redis::lua {

std::string Sha1Hex(std::string_view bytes) {
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned int size = 0;
  if (EVP_Digest(bytes.data(), bytes.size(), digest, &size, EVP_sha1(), nullptr) != 1) {
    return "";
  }
  return absl::BytesToHexString({reinterpret_cast<const char*>(digest), size});
}

}  // namespace vigil::redis::lua
