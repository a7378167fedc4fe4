// The two modes of vigil-server. RunServer() and RunSentinel() each return when the process stops.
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

// `beside` is the sentinel.conf in the same directory as the server's config file. Returns
// kCancelled if the process was stopped while a node was opening.
absl::Status RunServer(ServerHost host, const SentinelConfig& beside, const Process& process,
                       const OpenNode& open = OpenOnSharedPort);

absl::Status RunSentinel(ServerHost host, const SentinelConfig& config, const Process& process);

// Applies the ACL users and the rename-command directives of `config` to `service`.
// REQUIRES: all commands have been added to the service's table.
inline absl::Status Restrict(Service& service, const Config& config) {
  service.SetUsers(config.users);
  return service.commands().Rename(config.renamings);
}

// Returns the Redis port options of `config`, set up to write to the process' log.
inline RedisServerOptions PortOptionsOf(const Config& config, const Process& process) {
  RedisServerOptions options = config.PortOptions();
  options.logger = process.logger();
  return options;
}

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_MODES_H_
