// Who may use the port for other servers. It knows no users: whoever has its secret may do
// anything. So a password becomes that secret only if it is an administrator's or a replica's.
// Otherwise the port is *locked*, by a secret that nobody has.
#ifndef VIGIL_SERVER_PEERS_GROUP_ACCESS_H_
#define VIGIL_SERVER_PEERS_GROUP_ACCESS_H_

#include <string>

#include "vigil/redis/config/config.h"
#include "vigil/security.h"
#include "vigil/server/peers/openssl_connection.h"

namespace vigil::redis {

// A node with TLS needs client certificates or a secret. This one stands for none.
inline constexpr char kPublicSecret[] = "redis-without-password";

// Empty: it is not locked. Else the reason, for the operator.
std::string WhyLocked(const Config& config, bool as_replica);
SecurityOptions GroupSecurityOf(const Config& config, bool as_replica);
// With which this server logs in to others.
Credentials GroupCredentialsOf(const Config& config, bool as_replica);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PEERS_GROUP_ACCESS_H_
