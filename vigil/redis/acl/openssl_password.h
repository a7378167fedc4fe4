// Passwords, as Redis stores and makes them.
#ifndef VIGIL_REDIS_ACL_OPENSSL_PASSWORD_H_
#define VIGIL_REDIS_ACL_OPENSSL_PASSWORD_H_

#include <cstddef>
#include <string>
#include <string_view>

namespace vigil::redis::acl {

// SHA-256, in hexadecimal digits. Empty: OpenSSL has failed.
std::string HashPassword(std::string_view password);

// So many random hexadecimal digits.
std::string NewPassword(size_t digits);

}  // namespace vigil::redis::acl

#endif  // VIGIL_REDIS_ACL_OPENSSL_PASSWORD_H_
