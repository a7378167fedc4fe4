// MovedClient: an open connection between two servers. The first has ended, and the second has
// not begun. What the client sends meanwhile waits in the socket.
#ifndef VIGIL_REDIS_NET_MOVED_CLIENT_H_
#define VIGIL_REDIS_NET_MOVED_CLIENT_H_

#include <memory>

#include "vigil/redis/net/sockets.h"
#include "vigil/redis/session/handoff.h"

struct ssl_st;  // OpenSSL's SSL

namespace vigil::redis {

struct MovedClient {
  AcceptedSocket socket;
  std::shared_ptr<ssl_st> tls;  // null for a plain connection
  Handoff session;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_NET_MOVED_CLIENT_H_
