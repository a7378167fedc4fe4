// Random bytes for keys and nonces, by OpenSSL's generator.
//
// Thread-safe.
#ifndef VIGIL_REPLICATION_AUTH_OPENSSL_RANDOM_H_
#define VIGIL_REPLICATION_AUTH_OPENSSL_RANDOM_H_

#include <cstddef>
#include <string>

#include "absl/status/status.h"

namespace vigil::replication {

// Returns kFailedPrecondition, with OpenSSL's error, unless RandomBytes() and Hmac() work. They do
// not if OpenSSL's configuration asks for a provider that is not installed. Call it at the start.
absl::Status CheckOpenSsl();

// Throws std::bad_alloc if the generator fails, so that only the present connection is given up.
std::string RandomBytes(size_t count);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_AUTH_OPENSSL_RANDOM_H_
