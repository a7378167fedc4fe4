// LoadingPort: a temporary Redis port that replies LOADING while the server loads its data.
// Liveness probes accept that reply, but would kill a server whose port stays closed. The port
// supports AUTH, INFO and SHUTDOWN. The destructor disconnects all clients.
//
// Thread-safety: thread-compatible. Lifetime: the constructor's arguments must outlive the port.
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

  // Opens the port for a load of `bytes`. Idempotent.
  absl::Status Open(uint64_t bytes);
  // Like Open(), unless `bytes` is small enough to load almost instantly.
  absl::Status OpenFor(uint64_t bytes);
  // Returns a callback that updates the progress shown by INFO, or null if the port is not open.
  // The callback may be called on any thread, and may outlive this object.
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
