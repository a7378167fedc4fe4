// StatusPage: serves page.html at /, and the data for that page at /status.json.
//
// The JSON has only selected fields of each node's status, because the full status reveals key
// names.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_INTERNAL_DASHBOARD_STATUS_PAGE_H_
#define VIGIL_INTERNAL_DASHBOARD_STATUS_PAGE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "engine/concurrency/clock.h"
#include "vigil/internal/dashboard/http_server.h"
#include "vigil/internal/dashboard/survey.h"
#include "vigil/status.h"

namespace vigil::dashboard {

// The contents of page.html, embedded by the build.
extern const char kPageHtml[];

class StatusPage {
 public:
  explicit StatusPage(std::function<Survey()> survey) : survey_(std::move(survey)) {}

  HttpResponse Answer(const HttpRequest& request);
  // Adds the node's last failover to the page's history. A node remembers only one failover, so
  // call this regularly, even while nobody views the page.
  void NoteFailover(const NodeStatus& status);

 private:
  void Refresh();

  const std::function<Survey()> survey_;
  std::map<uint64_t, FailoverReport> failovers_;  // Indexed by epoch.
  std::string json_;
  MonoTime fresh_until_;
};

}  // namespace vigil::dashboard

#endif  // VIGIL_INTERNAL_DASHBOARD_STATUS_PAGE_H_
