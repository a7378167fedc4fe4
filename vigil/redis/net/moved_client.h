// A MovedClient is an open client connection that is being handed from a stopped server to a server
// that has not started yet. Anything that the client sends meanwhile waits in the socket.
#ifndef VIGIL_REDIS_NET_MOVED_CLIENT_H_
#define VIGIL_REDIS_NET_MOVED_CLIENT_H_

#include <memory>

#include "vigil/redis/net/sockets.h"
#include "vigil/redis/session/handoff.h"

struct ssl_st;  // The struct behind OpenSSL's type SSL.

namespace vigil::redis {

struct MovedClient {
  AcceptedSocket socket;
  std::shared_ptr<ssl_st> tls;  // Null for a connection without TLS.
  Handoff session;
};

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_NET_MOVED_CLIENT_H_
