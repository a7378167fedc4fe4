// The system calls that open a port's listening sockets and accept connections.
#ifndef VIGIL_REDIS_NET_SOCKETS_H_
#define VIGIL_REDIS_NET_SOCKETS_H_

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "engine/base/descriptor.h"
#include "vigil/redis.h"
#include "vigil/redis/pubsub/mailbox.h"

namespace vigil::redis {

struct ListeningSocket {
  Descriptor descriptor;
  int port = 0;  // 0 for a Unix socket.
  bool tls = false;
  // True if `descriptor` is a pipe that delivers the descriptors of connections that another part
  // of this process has accepted.
  bool relay = false;
};

struct PortSockets {
  // Opens all sockets that `options` name. If one fails, none stays open. A Unix socket file that a
  // dead process left behind is replaced.
  static absl::StatusOr<std::shared_ptr<PortSockets>> Open(const RedisServerOptions& options);
  ~PortSockets();

  std::vector<ListeningSocket> all;
  std::string file;  // The path of the Unix socket. The destructor removes the file.
};

struct AcceptedSocket {
  Descriptor descriptor;
  int family = 0;
  Peer peer;
};

// Accepts a connection without blocking. Returns nullopt if no client is waiting. An error means
// that the process or the system is out of descriptors or memory.
absl::StatusOr<std::optional<AcceptedSocket>> Accept(int listening, absl::Duration keepalive,
                                                     bool relay = false);

// Creates a socket pair for an in-process client. Returns the port's end and the client's end.
absl::StatusOr<std::pair<AcceptedSocket, Descriptor>> ConnectLocally();

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_NET_SOCKETS_H_
