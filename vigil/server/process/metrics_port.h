// MetricsPort: serves /metrics and the status page on its own thread. It enforces the Redis port's
// current access rules.
#ifndef VIGIL_SERVER_PROCESS_METRICS_PORT_H_
#define VIGIL_SERVER_PROCESS_METRICS_PORT_H_

#include <atomic>
#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "engine/concurrency/thread.h"
#include "vigil/client.h"
#include "vigil/internal/dashboard/http_server.h"
#include "vigil/internal/dashboard/status_page.h"
#include "vigil/node.h"
#include "vigil/redis/dispatch/service.h"

namespace vigil::redis {

class MetricsPort {
 public:
  // Returns the credentials with which the status page queries the group's nodes.
  using GroupAccess = std::function<ClientOptions()>;

  MetricsPort(dashboard::HttpServer http, const Node& node, Service& redis, GroupAccess access);
  ~MetricsPort() { stopping_ = true; }

  // Returns kResourceExhausted if the thread cannot be started.
  absl::Status Start();

 private:
  void Run();
  dashboard::HttpResponse Answer(const dashboard::HttpRequest& request);
  dashboard::Survey SurveyGroup();

  dashboard::HttpServer http_;
  const Node& node_;
  Service& redis_;
  const GroupAccess access_;
  std::unique_ptr<Client> client_;  // Null until the status page is first requested.
  dashboard::StatusPage page_{[this] { return SurveyGroup(); }};
  std::atomic<bool> stopping_ = false;
  Thread thread_;
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PROCESS_METRICS_PORT_H_
