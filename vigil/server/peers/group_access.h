// Who may use the group's protocol. It knows no users: whoever has its secret may do
// anything. So a password becomes that secret only if it is an administrator's or a replica's.
// Otherwise the node is *locked*, by a secret that nobody has.
#ifndef VIGIL_SERVER_PEERS_GROUP_ACCESS_H_
#define VIGIL_SERVER_PEERS_GROUP_ACCESS_H_

#include <string>

#include "vigil/client.h"
#include "vigil/redis/config/config.h"
#include "vigil/security.h"
#include "vigil/server/peers/openssl_connection.h"

namespace vigil::redis {

// A node with TLS needs client certificates or a secret. This one stands for none.
inline constexpr char kPublicSecret[] = "redis-without-password";

// Empty: it is not locked. Else the reason, for the operator.
std::string WhyLocked(const Config& config, bool as_replica);
SecurityOptions GroupSecurityOf(const Config& config, bool as_replica);
// Of a group without a password.
SecurityOptions OpenSecurityOf(const Config& config);
// False for the secret of such a group, and for that of a locked node.
bool IsPassword(const std::string& secret);
// With which a Client gets into a node of `security`; without addresses.
ClientOptions ClientOf(const SecurityOptions& security);
// With which this server logs in to others.
Credentials GroupCredentialsOf(const Config& config, bool as_replica);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PEERS_GROUP_ACCESS_H_
