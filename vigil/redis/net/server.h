// Opens the port of a Service, whatever its table holds.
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

// As RedisServer::Start, with the options of `service`. The server owns the service.
// It opens its sockets, unless they are given: between two servers that use the same
// ones, new clients wait and are not refused.
//
// Two servers can also share `moved`, which outlives both. A server begins with the clients that
// it finds there. At its end it leaves there those that Service::Drain has kept.
absl::StatusOr<std::unique_ptr<RedisServer>> Serve(
    std::unique_ptr<Service> service, std::shared_ptr<const PortSockets> sockets = nullptr,
    std::vector<MovedClient>* moved = nullptr);

}  // namespace vigil::redis

#endif  // VIGIL_REDIS_NET_SERVER_H_
