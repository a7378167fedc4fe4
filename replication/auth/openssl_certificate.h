// Checks certificates with OpenSSL's libcrypto: whether the material of this
// node fits together, and whether to trust a peer's certificate. Errors are
// worded for operators.
//
// Thread-safe. The machine's wall clock decides what has expired.
#ifndef VIGIL_REPLICATION_AUTH_OPENSSL_CERTIFICATE_H_
#define VIGIL_REPLICATION_AUTH_OPENSSL_CERTIFICATE_H_

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "replication/auth/security.h"

namespace vigil::replication {

// kInvalidArgument: a part is not PEM, the key does not belong to the
// certificate, or a peer that trusts this authority would reject the
// certificate now: when this node is dialled or, with `dials`, when it dials.
absl::Status CheckMaterial(const TlsMaterial& material, bool dials);

// The same for a client, which only dials, and may have no certificate and key.
absl::Status CheckClientMaterial(const TlsMaterial& material);

// When CheckMaterial will begin to fail: the earliest end among this node's certificates and
// those that they depend on. Other authorities that it trusts do not count. The year 1970: it
// fails already.
absl::Time ExpiryOf(const TlsMaterial& material, bool dials);

enum class Side { kDials, kIsDialled };

// What a peer showed, in PEM.
struct PeerCertificate {
  std::string_view certificate;
  // from `certificate` to the authority; may include both
  std::string_view chain;
};

// kUnauthenticated: the message names the subject and says why it is not
// trusted. `host` is a name or an IP address that the certificate must be for.
absl::Status VerifyPeer(const PeerCertificate& peer, std::string_view authority, Side side,
                        std::optional<std::string> host);

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_AUTH_OPENSSL_CERTIFICATE_H_
