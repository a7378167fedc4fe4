#include "vigil/internal/dashboard/status_page.h"

#include <functional>

#include "absl/strings/str_join.h"
#include "vigil/internal/dashboard/survey.h"
#include "vigil/internal/dashboard/wire.h"

namespace vigil::dashboard {
namespace {

constexpr size_t kFailoversKept = 12;
// The minimum interval between two queries of the nodes, regardless of the HTTP request rate.
constexpr absl::Duration kSurveyPause = absl::Milliseconds(500);

// Forbids the browser to load external resources or to interpret strings as markup.
constexpr char kPagePolicy[] =
    "Content-Security-Policy: default-src 'none'; connect-src 'self'; "
    "img-src data:; style-src 'unsafe-inline'; script-src 'unsafe-inline'; "
    "require-trusted-types-for 'script'\r\n";

Json FiguresJson(const NodeStatus& status) {
  return Json::Object({{"master", status.role.role == NodeRole::kMaster},
                       {"uptime_ms", absl::ToInt64Milliseconds(status.server.uptime)},
                       {"version", status.server.version},
                       {"writes", status.last_index},
                       {"reads", status.hits + status.misses},
                       {"lag", status.lag},
                       {"keys", status.keys},
                       {"memory", status.memory.used_bytes},
                       {"memory_limit", status.memory.limit_bytes}});
}

Json NodeJson(const Survey& survey, const TopologyNode& node) {
  const NodeStatus* const status = survey.Find(node.name);
  const auto label = [](const auto& each) { return each.first + "=" + each.second; };
  return Json::Object({{"name", node.name},
                       {"address", node.address},
                       {"kind", std::string(ToString(node.kind))},
                       {"labels", Json::Array(node.labels, label)},
                       {"state", survey.StateOf(node)},
                       {"figures", status ? FiguresJson(*status) : Json()}});
}

Json QueueJson(const QueueStatus& queue) {
  return Json::Object({{"name", queue.name},
                       {"ready", queue.ready},
                       {"running", queue.running},
                       {"delayed", queue.delayed},
                       {"dead", queue.dead},
                       {"oldest", Age(queue.oldest_age)}});
}

Json LockJson(const LockStatus& lock) {
  return Json::Object({{"name", lock.name}, {"holder", HolderOf(lock)}, {"waiters", lock.waiters}});
}

Json CacheJson(const GroupCache& cache) {
  const std::string mean_load_time =
      cache.loads == 0
          ? "-"
          : absl::FormatDuration(absl::Trunc(cache.load_time / cache.loads, absl::Microseconds(1)));
  return Json::Object({{"name", cache.name},
                       {"entries", cache.stored.entries},
                       {"memory", Bytes(cache.stored.bytes)},
                       {"evictions", cache.stored.evictions},
                       {"hit ratio", HitRatioOf(cache)},
                       {"hits", cache.hits},
                       {"stale hits", cache.stale_hits},
                       {"misses", cache.misses},
                       {"causes of misses", MissCausesOf(cache)},
                       {"loads", cache.loads},
                       {"mean load time", mean_load_time},
                       {"load errors", cache.load_errors},
                       {"dropped fills", cache.dropped_fills}});
}

Json FailoverJson(const FailoverReport& report) {
  return Json::Object({{"epoch", report.epoch},
                       {"from", report.old_master},
                       {"to", report.new_master},
                       {"time_ms", absl::ToUnixMillis(report.ended)},
                       {"cause", report.cause},
                       {"explanation", ToString(report)}});
}

}  // namespace

HttpResponse StatusPage::Answer(const HttpRequest& request) {
  if (request.path == "/") {
    return {.type = "text/html; charset=utf-8", .headers = kPagePolicy, .body = kPageHtml};
  }
  if (request.path != "/status.json")
    return {.status = "404 Not Found", .body = "The status page is at /.\n"};
  if (SystemClock().Mono() >= fresh_until_) Refresh();
  return {.type = "application/json", .body = json_};
}

void StatusPage::NoteFailover(const NodeStatus& status) {
  if (!status.last_failover) return;
  failovers_.emplace(status.last_failover->epoch, *status.last_failover);
  if (failovers_.size() > kFailoversKept) failovers_.erase(failovers_.begin());
}

void StatusPage::Refresh() {
  const Survey survey = survey_();
  for (const auto& [name, status] : survey.nodes) {
    if (status.ok()) NoteFailover(*status);
  }
  const Topology& group = survey.topology;
  const auto node = [&](const auto& each) { return NodeJson(survey, each); };
  const auto failover = [](const auto& each) { return FailoverJson(each.second); };
  const NodeStatus none{};
  const NodeStatus* master = survey.Find(group.master);
  if (master == nullptr) master = &none;
  const Json columns = Json::Object({{"caches", CacheJson({}).FieldNames()},
                                     {"queues", QueueJson({}).FieldNames()},
                                     {"locks", LockJson({}).FieldNames()}});
  const Json json = Json::Object({{"time_ms", absl::ToUnixMillis(survey.time)},
                                  {"group", group.group},
                                  {"master", group.master},
                                  {"epoch", group.epoch},
                                  {"redundancy", absl::StrJoin(survey.Redundancy(), " ")},
                                  {"protocol", survey.Protocol()},
                                  {"conclusive", survey.conclusive()},
                                  {"advice", survey.Advice()},
                                  {"refused", survey.Refused()},
                                  {"remarks", Json::Array(survey.Remarks(), std::identity())},
                                  {"columns", columns},
                                  {"nodes", Json::Array(group.nodes, node)},
                                  {"caches", Json::Array(survey.Caches(), CacheJson)},
                                  {"queues", Json::Array(master->queues, QueueJson)},
                                  {"locks", Json::Array(master->locks, LockJson)},
                                  {"failovers", Json::Array(failovers_, failover)}});
  json_ = json.text();
  fresh_until_ = SystemClock().Mono() + kSurveyPause;
}

}  // namespace vigil::dashboard
