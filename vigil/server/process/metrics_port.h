// MetricsPort: answers HTTP's GET /metrics, one request at a time, on a thread of
// its own. It refuses whom the Redis port refuses at that moment.
#ifndef VIGIL_SERVER_PROCESS_METRICS_PORT_H_
#define VIGIL_SERVER_PROCESS_METRICS_PORT_H_

#include <atomic>
#include <functional>
#include <string>

#include "absl/status/status.h"
#include "engine/base/thread.h"
#include "vigil/redis/dispatch/service.h"
#include "vigil/server/process/system.h"

namespace vigil::redis {

class MetricsPort {
 public:
  MetricsPort(Descriptor listening, Service& redis,
              std::function<std::string()> metrics);
  ~MetricsPort();

  // kResourceExhausted: the system refuses the thread.
  absl::Status Start();

 private:
  void Run() const;
  void Serve(const Descriptor& client) const;

  const Descriptor listening_;
  Service& redis_;
  const std::function<std::string()> metrics_;
  std::atomic<bool> stopping_ = false;
  Thread thread_;
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PROCESS_METRICS_PORT_H_
