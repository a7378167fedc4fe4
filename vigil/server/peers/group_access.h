// Who may use the group's protocol. Whoever has the secret of the members may do
// anything. So a password becomes that secret only if it is an administrator's or a replica's.
// Otherwise the node is *locked*, by a secret that nobody has.
#ifndef VIGIL_SERVER_PEERS_GROUP_ACCESS_H_
#define VIGIL_SERVER_PEERS_GROUP_ACCESS_H_

#include <optional>
#include <string>

#include "vigil/client.h"
#include "vigil/redis/config/config.h"
#include "vigil/security.h"
#include "vigil/server/peers/openssl_connection.h"
#include "vigil/server/process/process.h"

namespace vigil::redis {

// Stands for no secret, as the nodes know (kOpenSecret): beside a password that not all have
// yet, and with TLS, which needs client certificates or a secret.
inline constexpr char kPublicSecret[] = "redis-without-password";

// Empty: it is not locked. Else the reason, for the operator.
std::string WhyLocked(const Config& config, bool as_replica);
// Whether it is locked only because it knows no more than the hash of a fitting password.
bool AwaitsPassword(const Config& config);
// For a `config` that AwaitsPassword: as if `login` were its masteruser and masterauth. Unchanged
// unless that is the login of an administrator, or of the masteruser that `config` names.
Config WithLogin(Config config, const ServerCredentials& login);
SecurityOptions GroupSecurityOf(const Config& config, bool as_replica);
// Returns the secret that stands for masterauth, if the server's own Redis port would refuse that
// password and its node has another secret. Returns an empty string otherwise.
std::string ForeignSecretOf(const Config& config);
// Of a group without a password.
SecurityOptions OpenSecurityOf(const Config& config);
// As Addresses::OptionalTls. It logs why a server with both ports has none.
std::optional<TlsOptions> OptionalTlsOf(const Config& config, const Process& process);
bool IsLocked(const SecurityOptions& security);
// Whether anybody gets in without a secret.
bool IsOpen(const SecurityOptions& security);
// With which a Client gets into a node of `security`; without addresses.
ClientOptions ClientOf(const SecurityOptions& security);
// With which this server logs in to others.
ServerCredentials GroupCredentialsOf(const Config& config, bool as_replica);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PEERS_GROUP_ACCESS_H_
