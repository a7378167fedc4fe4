// Sets the TLS versions and ciphers for the whole process. This covers both the Redis port and
// gRPC, which has no options for them.
#ifndef VIGIL_SERVER_PROCESS_OPENSSL_POLICY_H_
#define VIGIL_SERVER_PROCESS_OPENSSL_POLICY_H_

#include "absl/status/status.h"
#include "vigil/redis/config/config.h"

namespace vigil::redis {

// Applies tls-protocols, tls-ciphers, tls-ciphersuites and tls-prefer-server-ciphers.
// REQUIRES: the process has one thread, and has not used TLS.
absl::Status SetTlsPolicy(const Config& config);

// Disables OpenSSL's cleanup at exit, because gRPC's threads may still use OpenSSL during exit().
// REQUIRES: nothing has used OpenSSL yet.
void KeepOpenSslAtExit();

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PROCESS_OPENSSL_POLICY_H_
