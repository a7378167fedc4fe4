// Which versions and ciphers TLS may use in this process: on the Redis port, and in gRPC,
// which has no options for them.
#ifndef VIGIL_SERVER_PROCESS_OPENSSL_POLICY_H_
#define VIGIL_SERVER_PROCESS_OPENSSL_POLICY_H_

#include "absl/status/status.h"
#include "vigil/redis/config/config.h"

namespace vigil::redis {

// Obeys tls-protocols, tls-ciphers, tls-ciphersuites and tls-prefer-server-ciphers.
// REQUIRES: the process has one thread, and has not used TLS.
absl::Status SetTlsPolicy(const Config& config);

// gRPC's threads may still use OpenSSL during exit(), so it must not clean up then.
// REQUIRES: nothing has used OpenSSL yet.
void KeepOpenSslAtExit();

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PROCESS_OPENSSL_POLICY_H_
