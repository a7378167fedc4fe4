#include "vigil/redis/acl/openssl_password.h"

#include <openssl/evp.h>

#include <random>

#include "absl/strings/escaping.h"

namespace vigil::redis::acl {

std::string HashPassword(std::string_view password) {
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned int size = 0;
  if (EVP_Digest(password.data(), password.size(), digest, &size, EVP_sha256(), nullptr) != 1)
    return "";
  return absl::BytesToHexString({reinterpret_cast<const char*>(digest), size});
}

std::string NewPassword(size_t digits) {
  std::random_device random;
  std::string password(digits, '0');
  for (char& digit : password) digit = "0123456789abcdef"[random() % 16];
  return password;
}

}  // namespace vigil::redis::acl
