// Security: what members prove to each other, and with what. Explained in
// vigil/security.h.
#ifndef VIGIL_REPLICATION_AUTH_SECURITY_H_
#define VIGIL_REPLICATION_AUTH_SECURITY_H_

#include <cstdint>
#include <string>
#include <vector>

namespace vigil::replication {

// In PEM.
struct TlsMaterial {
  std::string certificate;  // of this node, then those up to the authority
  std::string key;
  std::string authority;  // certificates that it signed are trusted
  // Empty: the two above serve for dialling, too.
  std::string client_certificate = {};
  std::string client_key = {};

  TlsMaterial ForDialling() const {
    return client_certificate.empty() ? *this
                                      : TlsMaterial{client_certificate, client_key, authority};
  }
  friend bool operator==(const TlsMaterial&, const TlsMaterial&) = default;
};

// What a caller may do. Up to kMember, each level includes those before it. kWitness stands
// aside: it includes none, and only kMember includes it.
enum class Access : uint8_t { kRead = 0, kWrite = 1, kAdmin = 2, kMember = 3, kWitness = 4 };

struct ClientCredential {
  std::string secret;
  Access access = Access::kRead;  // below kMember
};

struct Security {
  bool tls = false;
  TlsMaterial material;
  bool client_certificates = true;  // the dialling node shows one, too
  bool check_host = true;
  // Each is shown, and each is accepted. Empty: no secret is needed.
  std::vector<std::string> secrets;
  std::vector<ClientCredential> clients = {};  // accepted, never used
  bool tls_is_optional = false;                // with `tls`: plain connections work, too

  // Where a plain connection gets in, a certificate counts for nothing.
  bool requires_certificate() const { return tls && client_certificates && !tls_is_optional; }
  // Whether a dialling node must authenticate first (authentication.h).
  bool requires_authentication() const { return !secrets.empty() || requires_certificate(); }
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_AUTH_SECURITY_H_
