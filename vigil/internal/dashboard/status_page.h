// StatusPage: serves page.html at /, and at /status.json what that page shows.
//
// The JSON is a chosen part of each node's status: the whole has names of keys.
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

// page.html, which the build embeds.
extern const char kPageHtml[];

class StatusPage {
 public:
  explicit StatusPage(std::function<Survey()> survey) : survey_(std::move(survey)) {}

  HttpResponse Answer(const HttpRequest& request);
  // A node knows only the last failover. Call this regularly, so that the page has the
  // earlier ones, too, even if nobody was looking then.
  void NoteFailover(const NodeStatus& status);

 private:
  void Refresh();

  const std::function<Survey()> survey_;
  std::map<uint64_t, FailoverReport> failovers_;  // by epoch
  std::string json_;
  MonoTime fresh_until_;
};

}  // namespace vigil::dashboard

#endif  // VIGIL_INTERNAL_DASHBOARD_STATUS_PAGE_H_
