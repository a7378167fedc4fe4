// SHA-1, by which Redis names scripts.
#ifndef VIGIL_REDIS_LUA_OPENSSL_SHA1_H_
#define VIGIL_REDIS_LUA_OPENSSL_SHA1_H_

#include <string>
#include <string_view>

namespace vigil::redis::lua {

// Returns the digest as 40 lower-case hex digits. Returns an empty string if OpenSSL fails. kNoSha1
// is the error message for that case.
std::string Sha1Hex(std::string_view bytes);

inline constexpr char kNoSha1[] =
    "Scripts need SHA-1, which OpenSSL refuses. Check its configuration.";

}  // namespace vigil::redis::lua

#endif  // VIGIL_REDIS_LUA_OPENSSL_SHA1_H_
