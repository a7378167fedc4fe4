// A keyed hash and a constant-time comparison, from OpenSSL's libcrypto. Both are pure functions,
// so deterministic state machines may use them.
#ifndef VIGIL_REPLICATION_AUTH_OPENSSL_HMAC_H_
#define VIGIL_REPLICATION_AUTH_OPENSSL_HMAC_H_

#include <string>
#include <string_view>

namespace vigil::replication {

// Returns the 32-byte HMAC-SHA256 of `message`.
std::string Hmac(std::string_view key, std::string_view message);

// True if `a` equals `b`. The running time does not depend on their contents.
bool ConstantTimeEqualBytes(std::string_view a, std::string_view b);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_AUTH_OPENSSL_HMAC_H_
