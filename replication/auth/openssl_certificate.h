// Checks certificates with OpenSSL's libcrypto: whether this node's certificate, key and CA are
// consistent, and whether a peer's certificate is trusted. Error messages are written for
// operators.
//
// Thread-safe. Expiry is judged by the machine's wall clock.
#ifndef VIGIL_REPLICATION_AUTH_OPENSSL_CERTIFICATE_H_
#define VIGIL_REPLICATION_AUTH_OPENSSL_CERTIFICATE_H_

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "replication/auth/security.h"

namespace vigil::replication {

// Validates a node's TLS material. Returns kInvalidArgument if a part is not PEM, if the key does
// not match the certificate, or if a peer that trusts the same CA would reject the certificate now.
// The material is checked for use as a TLS server and, if `dials` is true, also as a TLS client.
absl::Status CheckMaterial(const TlsMaterial& material, bool dials);

// Like CheckMaterial, but for a client. A client only dials, and may omit the certificate and key.
absl::Status CheckClientMaterial(const TlsMaterial& material);

// Returns the time at which CheckMaterial will start to fail: the earliest expiry in this node's
// certificate chains. Trusted CAs outside these chains are ignored. Returns the Unix epoch if
// CheckMaterial already fails.
absl::Time ExpiryOf(const TlsMaterial& material, bool dials);

enum class Side { kDials, kIsDialled };

// The certificates that a peer presented, in PEM format.
struct PeerCertificate {
  std::string_view certificate;
  // The chain from `certificate` up to the CA. It may include both ends.
  std::string_view chain;
};

// Verifies a peer's certificate against the CA certificates in `authority`. If `host` is set, the
// certificate must be issued for that name or IP address. On failure returns kUnauthenticated, with
// the certificate's subject and the reason.
absl::Status VerifyPeer(const PeerCertificate& peer, std::string_view authority, Side side,
                        std::optional<std::string> host);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_AUTH_OPENSSL_CERTIFICATE_H_
