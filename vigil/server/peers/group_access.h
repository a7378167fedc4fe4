// Derives the credentials for the group protocol from a server's Redis configuration.
//
// The members' secret grants full access. A password therefore becomes that secret only if it
// belongs to an administrator or a replication user. Otherwise the node is *locked*: it uses a
// random secret that nobody else knows.
#ifndef VIGIL_SERVER_PEERS_GROUP_ACCESS_H_
#define VIGIL_SERVER_PEERS_GROUP_ACCESS_H_

#include <optional>
#include <set>
#include <string>

#include "vigil/client.h"
#include "vigil/redis/config/config.h"
#include "vigil/security.h"
#include "vigil/server/peers/openssl_connection.h"
#include "vigil/server/process/process.h"

namespace vigil::redis {

// A well-known secret that means "no password". The node's code calls it kOpenSecret. A node
// accepts this secret in two cases:
// - The group is getting its first password, and not all servers have the password yet.
// - The group uses TLS without a password or client certificates. With TLS, a node requires either
//   client certificates or a secret.
inline constexpr char kPublicSecret[] = "redis-without-password";

// Returns why the node would be locked, as a message for the operator. Empty if it would not be
// locked.
std::string WhyLocked(const Config& config, bool as_replica);
// Returns true if the node is locked only because `config` has just the hash of a suitable
// password.
bool AwaitsPassword(const Config& config);
// Returns `config` with `login` as its masteruser and masterauth. Returns `config` unchanged unless
// AwaitsPassword(config) is true and `login` is valid for an administrator or the configured
// masteruser.
Config WithLogin(Config config, const ServerCredentials& login);
SecurityOptions GroupSecurityOf(const Config& config, bool as_replica);
// Returns the secret that is derived from masterauth, if that password is "foreign": this server's
// own Redis port would not accept it for an administrator or a replication user. Returns an empty
// string if the password is not foreign, or if the node has no other secret.
std::string ForeignSecretOf(const Config& config);
// Returns the security options for a group without a password.
SecurityOptions OpenSecurityOf(const Config& config);
// Like Addresses::OptionalTls(), but logs the reason and returns nullopt if the certificates are
// unusable.
std::optional<TlsOptions> OptionalTlsOf(const Config& config, const Process& process);
// Returns the names, in upper case, of the commands that rename-command takes from the clients of
// the group protocol. Empty if there is a group-secret, because only operators know that.
std::set<std::string> RemovedCommandsOf(const Config& config);
bool IsLocked(const SecurityOptions& security);
// Returns true if the node accepts connections without a secret.
bool IsOpen(const SecurityOptions& security);
// Returns the options that authenticate a Client to a node with `security`. `addresses` is left
// empty.
ClientOptions ClientOf(const SecurityOptions& security);
// Returns the credentials with which this server logs in to other servers.
ServerCredentials GroupCredentialsOf(const Config& config, bool as_replica);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PEERS_GROUP_ACCESS_H_
