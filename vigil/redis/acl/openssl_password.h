// Hashes and generates passwords in the same way as Redis.
#ifndef VIGIL_REDIS_ACL_OPENSSL_PASSWORD_H_
#define VIGIL_REDIS_ACL_OPENSSL_PASSWORD_H_

#include <cstddef>
#include <string>
#include <string_view>

namespace vigil::redis::acl {

// Returns the SHA-256 hash of `password` in hexadecimal, or an empty string if OpenSSL fails.
std::string HashPassword(std::string_view password);

// Returns a random password that consists of `digits` hexadecimal digits.
std::string NewPassword(size_t digits);

}  // namespace vigil::redis::acl

#endif  // VIGIL_REDIS_ACL_OPENSSL_PASSWORD_H_
