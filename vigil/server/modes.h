// The two things that vigil-server can be. Each returns when the process stops.
#ifndef VIGIL_SERVER_MODES_H_
#define VIGIL_SERVER_MODES_H_

#include <functional>

#include "absl/status/status.h"
#include "vigil/internal/server_node.h"
#include "vigil/redis/commands/server.h"
#include "vigil/redis/config/sentinel_config.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/server/process/process.h"

namespace vigil::redis {

using OpenNode = std::function<decltype(OpenOnSharedPort)>;

// `beside` is the sentinel.conf in the folder of the server's file.
// kCancelled: the process was stopped while a node was being opened.
absl::Status RunServer(ServerHost host, const SentinelConfig& beside, const Process& process,
                       const OpenNode& open = OpenOnSharedPort);

absl::Status RunSentinel(ServerHost host, const SentinelConfig& config, const Process& process);

// Gives a service, whose table is filled, the users and the names of `config`.
inline absl::Status Restrict(Service& service, const Config& config) {
  service.SetUsers(config.users);
  return service.commands().Rename(config.renamings);
}

// Those of `config`, with the process' log.
inline RedisServerOptions PortOptionsOf(const Config& config, const Process& process) {
  RedisServerOptions options = config.PortOptions();
  options.logger = process.logger();
  return options;
}

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_MODES_H_
