// LoadingPort: the Redis port of a server that is loading its data. Probes kill a server whose
// port stays closed, but accept LOADING. It has AUTH, INFO and SHUTDOWN, and its end
// disconnects its clients.
//
// Thread-safety: thread-compatible. Lifetime: the arguments of the constructor outlive it.
#ifndef VIGIL_SERVER_LOADING_PORT_H_
#define VIGIL_SERVER_LOADING_PORT_H_

#include <cstdint>
#include <memory>

#include "absl/status/status.h"
#include "vigil/backup.h"
#include "vigil/redis.h"
#include "vigil/redis/commands/server.h"
#include "vigil/server/port/port_switch.h"
#include "vigil/server/process/process.h"

namespace vigil::redis {

class LoadingPort {
 public:
  LoadingPort(const ServerHost& host, const Config& config, PortSwitch& port,
              const Process& process)
      : host_(host), config_(config), port_(port), process_(process) {}

  // Opens the port, unless so few bytes are loaded in a moment. Idempotent.
  absl::Status OpenFor(uint64_t bytes);
  // Takes the bytes of the present step, for INFO. It may be called on any thread, and
  // outlive this object. Null: the port is not open.
  OnProgress on_progress() const;

 private:
  struct Progress;

  const ServerHost& host_;
  const Config& config_;
  PortSwitch& port_;
  const Process& process_;
  std::shared_ptr<Progress> progress_;
  std::unique_ptr<RedisServer> server_;
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_LOADING_PORT_H_
