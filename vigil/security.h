// SecurityOptions: who may take part in a group. Members prove themselves by certificates, by a
// shared secret, or by both. Without either, anyone who reaches a node's port can read and change
// everything.
//
//   vigil::Options o;
//   o.security.tls = vigil::TlsOptions{.certificate_file = "/etc/shop/a.crt",
//                                      .key_file = "/etc/shop/a.key",
//                                      .ca_file = "/etc/shop/ca.crt"};
//   o.security.secrets = {ReadSecret()};  // optional beside certificates
//
// If one node refuses another, both report which side refused and why: in the log, in the event
// -peer-refused, in NodeStatus::refusal and PeerStatus::refusal.
// The exception is a certificate that is refused in the TLS handshake. Only the node that opened
// the connection can report why it refuses the other node's certificate. A node whose own
// certificate is refused sees only a closed connection.
#ifndef VIGIL_SECURITY_H_
#define VIGIL_SECURITY_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "vigil/duration.h"

#pragma GCC visibility push(default)
namespace vigil {

// TLS on every connection between nodes, in both directions. Certificates and keys are in PEM: give
// either the three files, or their contents.
struct TlsOptions {
  // certificate  This node's certificate, followed by the intermediate ones, if any. The node uses
  //              it both as a server and as a client. If the certificate restricts its usage, it
  //              must allow both, unless client_certificate_file is set.
  // key          The certificate's private key, without a pass phrase.
  // ca           The certificates of one or more certificate authorities. Anyone with a certificate
  //              of such an authority is a member. So use an authority of the group's own. If you
  //              share an authority with others, set a secret, too.
  std::string certificate_file = {};
  std::string key_file = {};
  std::string ca_file = {};

  std::string certificate_pem = {};
  std::string key_pem = {};
  std::string ca_pem = {};

  // How often a node, a client or a witness checks whether the files have changed. If the new ones
  // fit together, new connections use them; if not, the error is logged and the old ones stay in
  // use. Range: 100 ms to 1 h.
  Duration reload_period = absl::Seconds(10);

  // Mutual TLS: a node that opens a connection must show a valid certificate, too. If this is off,
  // only the node that is called proves its identity, and a secret is required. The same on all
  // nodes.
  bool client_certificates = true;

  // Whether the certificate of a called node must name the host of its address in `members`, as a
  // DNS name or IP address among its subjectAltNames. If this is off, any certificate of the
  // authority is accepted: an attacker with the key of one member can then pretend to be another,
  // by answering at its address. Not checked for Unix sockets, nor for the nodes that call, which
  // may do so from any address.
  bool check_host = true;

  // An optional second certificate and key, which this side presents when it opens a connection.
  // The first certificate then needs to be valid only for servers.
  std::string client_certificate_file = {};
  std::string client_key_file = {};
  // A directory with further CA certificates, under the names that `openssl rehash` gives them.
  std::string ca_directory = {};

  // Set this while moving a running group to or from TLS (docs/security.md). The node accepts
  // connections with and without TLS. It connects without TLS unless the other node requires TLS.
  // So the node is no safer than a node without TLS: only `secrets` keep anybody out.
  bool optional = false;

  friend bool operator==(const TlsOptions&, const TlsOptions&) = default;
};

// What a client (client.h, vigil-cli, any gRPC program) may do.
enum class ClientAccess {
  kReadOnly,   // May read keys, the status, the topology and events.
  kReadWrite,  // May also write keys.
  // May also administer the group: change members and options, fail over, recover, and write
  // backups to any directory that the node may write to.
  kAdmin,
};

struct ClientSecret {
  std::string secret = {};
  ClientAccess access = ClientAccess::kReadOnly;
};

struct SecurityOptions {
  // If unset, connections are not encrypted. A node without TLS can talk to a node with TLS only if
  // the latter has TlsOptions::optional.
  std::optional<TlsOptions> tls = {};

  // The secret that all members share. It is never sent: before anything else, both ends prove by a
  // keyed hash that they know it. Use at least 32 random bytes, because anyone who records a proof
  // can test guesses against it.
  // Without TLS the secret keeps unauthenticated clients out, but an attacker between two nodes can
  // still read and change what they send.
  //
  // Two nodes accept each other if they have one secret in common. To replace a secret without an
  // interruption, set the secrets on all nodes, one after the other, in two rounds: first {old,
  // new}, and when all have those, {new}. Empty: no proof is required. Range: up to 4 secrets, of
  // 16 to 1024 bytes each.
  std::vector<std::string> secrets = {};
  // The secrets of clients. A client secret does not let its holder act as a member. Requires
  // `secrets`, because otherwise anybody who can connect counts as a member. With
  // client_certificates a client also needs a certificate. Use the same list on all nodes. Range:
  // up to 16 secrets of 16 to 1024 bytes, all different from each other and from `secrets`.
  std::vector<ClientSecret> clients = {};

  // As in Redis, protected mode keeps a node without credentials away from other machines. If the
  // node listens on an address other than loopback or a Unix socket, and asks for neither a secret
  // nor a certificate, Node::Open and Admin::UpdateSecurity fail with kFailedPrecondition. Set this
  // to false only if everybody who can reach the port may read and change all data.
  bool protected_mode = true;

  // Returns kInvalidArgument, naming the first option that is out of range, or OK. Does not read
  // the files.
  absl::Status Validate() const;
};

// Returns an equivalent of `secret` to be written to a file. For a vigil-server secret of the form
// "redis-password=...", the result is a digest that does not reveal the password. Other secrets are
// returned unchanged. This function is a preview (docs/compatibility.md).
std::string StorableSecret(const std::string& secret);

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_SECURITY_H_
