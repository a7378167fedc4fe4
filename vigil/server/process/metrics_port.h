// MetricsPort: serves /metrics and the status page, on a thread of its own. It refuses
// whom the Redis port refuses at that moment.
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
  // The credentials with which the page asks the nodes of the group.
  using GroupAccess = std::function<ClientOptions()>;

  MetricsPort(dashboard::HttpServer http, const Node& node, Service& redis, GroupAccess access);
  ~MetricsPort() { stopping_ = true; }

  // kResourceExhausted: the system refuses the thread.
  absl::Status Start();

 private:
  void Run();
  dashboard::HttpResponse Answer(const dashboard::HttpRequest& request);
  dashboard::Survey SurveyGroup();

  dashboard::HttpServer http_;
  const Node& node_;
  Service& redis_;
  const GroupAccess access_;
  std::unique_ptr<Client> client_;  // null until somebody looks at the page
  dashboard::StatusPage page_{[this] { return SurveyGroup(); }};
  std::atomic<bool> stopping_ = false;
  Thread thread_;
};

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PROCESS_METRICS_PORT_H_
