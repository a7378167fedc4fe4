// SHA-1, by which Redis names scripts.
#ifndef VIGIL_REDIS_LUA_OPENSSL_SHA1_H_
#define VIGIL_REDIS_LUA_OPENSSL_SHA1_H_

#include <string>
#include <string_view>

namespace vigil::redis::lua {

// 40 digits in lower case. Empty if OpenSSL fails; kNoSha1 tells the user.
std::string Sha1Hex(std::string_view bytes);

inline constexpr char kNoSha1[] =
    "Scripts need SHA-1, which OpenSSL refuses. Check its configuration.";

}  // namespace vigil::redis::lua

#endif  // VIGIL_REDIS_LUA_OPENSSL_SHA1_H_
