// A keyed hash and a constant-time comparison, from OpenSSL's libcrypto. Pure
// functions, so that a core may use them.
#ifndef VIGIL_REPLICATION_AUTH_OPENSSL_HMAC_H_
#define VIGIL_REPLICATION_AUTH_OPENSSL_HMAC_H_

#include <string>
#include <string_view>

namespace vigil::replication {

// HMAC-SHA256: 32 bytes.
std::string Hmac(std::string_view key, std::string_view message);

// Takes the same time whatever the bytes are.
bool SameBytes(std::string_view a, std::string_view b);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_AUTH_OPENSSL_HMAC_H_
