// Opens the network port of a Service. The service may have any set of commands.
#ifndef VIGIL_REDIS_NET_SERVER_H_
#define VIGIL_REDIS_NET_SERVER_H_

#include <memory>
#include <vector>

#include "absl/status/statusor.h"
#include "vigil/redis.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/redis/net/moved_client.h"
#include "vigil/redis/net/sockets.h"

namespace vigil::redis {

// What limits the number of connections that have not logged in.
enum class LoginLimit {
  kBudget,      // LoginBudget, which protects the memory of an application that embeds the port.
  kMaxClients,  // Only max_clients, as in Redis. Failing logins then delay no other client.
};

// Like RedisServer::Start, but uses the options of `service`. The server owns the service. If
// `sockets` is null, the server opens its own listening sockets. If successive servers share
// `sockets`, a client that connects between the two servers waits instead of being refused.
//
// Successive servers can also share `moved`, which must outlive both. A server adopts the clients
// in `moved` when it starts. When it stops, it adds the clients that Service::Drain has kept open.
absl::StatusOr<std::unique_ptr<RedisServer>> Serve(
    std::unique_ptr<Service> service, std::shared_ptr<const PortSockets> sockets = nullptr,
    std::vector<MovedClient>* moved = nullptr, LoginLimit login_limit = LoginLimit::kBudget);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_NET_SERVER_H_
