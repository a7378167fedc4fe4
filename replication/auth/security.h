// Security: the TLS settings and shared secrets with which members authenticate each other.
// vigil/security.h explains the settings.
#ifndef VIGIL_REPLICATION_AUTH_SECURITY_H_
#define VIGIL_REPLICATION_AUTH_SECURITY_H_

#include <cstdint>
#include <string>
#include <vector>

namespace vigil::replication {

// Certificates and private keys, all in PEM format.
struct TlsMaterial {
  std::string certificate;  // This node's certificate, followed by its chain up to the CA.
  std::string key;
  std::string authority;  // The trusted CA certificates.
  // Used for outgoing connections. If empty, `certificate` and `key` are used instead.
  std::string client_certificate = {};
  std::string client_key = {};

  TlsMaterial ForDialling() const {
    return client_certificate.empty() ? *this
                                      : TlsMaterial{client_certificate, client_key, authority};
  }
  friend bool operator==(const TlsMaterial&, const TlsMaterial&) = default;
};

// What a caller may do. Up to kMember, each level includes all lower levels. kWitness is outside
// this order: it includes no other level, and only kMember includes kWitness.
enum class Access : uint8_t { kRead = 0, kWrite = 1, kAdmin = 2, kMember = 3, kWitness = 4 };

struct ClientCredential {
  std::string secret;
  Access access = Access::kRead;  // Must be below kMember.
};

struct Security {
  bool tls = false;
  TlsMaterial material;
  bool client_certificates = true;  // Mutual TLS: the dialling node also presents a certificate.
  bool check_host = true;
  // The node proves all of these secrets, and accepts any of them. If empty, peers need no secret.
  std::vector<std::string> secrets;
  std::vector<ClientCredential> clients = {};  // Accepted from clients, but never used to dial.
  bool tls_is_optional = false;                // If `tls` is set, also allow plaintext connections.

  // True if peers must present a certificate. Optional TLS cannot enforce this, because a peer
  // could connect in plaintext instead.
  bool requires_certificate() const { return tls && client_certificates && !tls_is_optional; }
  // Whether a dialling node must authenticate first (authentication.h).
  bool requires_authentication() const { return !secrets.empty() || requires_certificate(); }
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_AUTH_SECURITY_H_
