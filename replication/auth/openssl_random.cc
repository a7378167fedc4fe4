#include "replication/auth/openssl_random.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include <array>
#include <new>

#include "absl/strings/str_cat.h"

namespace vigil::replication {

absl::Status CheckOpenSsl() {
  std::array<unsigned char, 32> key{};
  std::array<unsigned char, EVP_MAX_MD_SIZE> hash{};
  ERR_clear_error();
  if (RAND_bytes(key.data(), key.size()) == 1 &&
      HMAC(EVP_sha256(), key.data(), key.size(), key.data(), key.size(), hash.data(), nullptr) !=
          nullptr) {
    return absl::OkStatus();
  }
  std::array<char, 256> error{};  // The size that ERR_error_string(3) asks for.
  ERR_error_string_n(ERR_get_error(), error.data(), error.size());
  ERR_clear_error();
  return absl::FailedPreconditionError(
      absl::StrCat("OpenSSL provides no random numbers or no HMAC-SHA256 (", error.data(),
                   "); check that the providers which openssl.cnf asks for are installed"));
}

std::string RandomBytes(size_t count) {
  std::string out(count, '\0');
  // A generator that has passed CheckOpenSsl() fails if a thread lacks the memory for its state.
  // Continuing with predictable nonces would allow replay attacks.
  if (RAND_bytes(reinterpret_cast<unsigned char*>(out.data()), static_cast<int>(count)) != 1) {
    ERR_clear_error();
    throw std::bad_alloc();
  }
  return out;
}

}  // namespace vigil::replication
