// The sockets of a port, as the system has them: listening, and accepting.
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
  int port = 0;  // 0: a Unix socket
  bool tls = false;
  // It is a pipe, with the descriptors of connections that another has accepted.
  bool relay = false;
};

struct PortSockets {
  // All that `options` name, or none. The file of a Unix socket that a dead process
  // left is replaced.
  static absl::StatusOr<std::shared_ptr<PortSockets>> Open(const RedisServerOptions& options);
  ~PortSockets();

  std::vector<ListeningSocket> all;
  std::string file;  // of the Unix socket; removed with this object
};

struct AcceptedSocket {
  Descriptor descriptor;
  int family = 0;
  Peer peer;
};

// Does not wait: nullopt if no client does. An error means that the process or the
// system lacks descriptors or memory.
absl::StatusOr<std::optional<AcceptedSocket>> Accept(int listening, absl::Duration keepalive,
                                                     bool relay = false);

// A socket pair: the port's end, and the client's.
absl::StatusOr<std::pair<AcceptedSocket, Descriptor>> ConnectLocally();

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_NET_SOCKETS_H_
