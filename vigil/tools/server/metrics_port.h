// MetricsPort: answers HTTP's GET /metrics, one request at a time, on a thread of
// its own.
#ifndef VIGIL_TOOLS_SERVER_METRICS_PORT_H_
#define VIGIL_TOOLS_SERVER_METRICS_PORT_H_

#include <functional>
#include <string>
#include <thread>

#include "vigil/tools/server/system.h"

namespace vigil::redis {

class MetricsPort {
 public:
  MetricsPort(Descriptor listening, std::function<std::string()> metrics);
  ~MetricsPort();

 private:
  void Serve(const Descriptor& client) const;

  const Descriptor listening_;
  const std::function<std::string()> metrics_;
  std::jthread thread_;
};

}  // namespace vigil::redis

#endif  // VIGIL_TOOLS_SERVER_METRICS_PORT_H_
