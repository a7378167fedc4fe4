// The commands that show the state of a group.
#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <deque>
#include <iostream>
#include <map>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/time/clock.h"
#include "engine/concurrency/mutex.h"
#include "sentinel/protocol/event_names.h"
#include "vigil/cli/commands.h"
#include "vigil/cli/terminal.h"
#include "vigil/internal/dashboard/http_server.h"
#include "vigil/internal/dashboard/remedies.h"
#include "vigil/internal/dashboard/status_page.h"
#include "vigil/internal/dashboard/survey.h"
#include "vigil/internal/dashboard/wire.h"
#include "vigil/metrics.h"

namespace vigil::cli {
namespace {

using dashboard::JsonString;
using dashboard::Survey;

std::string Rate(uint64_t before, uint64_t now, absl::Duration between) {
  if (now < before) return "-";  // The node has restarted, which reset its counters.
  return absl::StrFormat("%.0f",
                         static_cast<double>(now - before) / absl::ToDoubleSeconds(between));
}

// Returns a table row for each node. If `before` is not null, the rows include the rates since that
// survey.
std::vector<Row> NodeRows(const Survey& now, const Survey* before) {
  std::vector<Row> rows = {{"NAME", "ADDRESS", "KIND", "ROLE", "STATE", "EPOCH", "INDEX", "LAG",
                            "KEYS", "MEMORY", "VERSION"}};
  if (before != nullptr) rows[0].insert(rows[0].end(), {"WRITES/S", "READS/S"});
  for (const TopologyNode& node : now.topology.nodes) {
    Row& row = rows.emplace_back(Row{node.name, node.address, std::string(ToString(node.kind))});
    const NodeStatus* const s = now.Find(node.name);
    if (s == nullptr) {
      row.insert(row.end(), {"-", now.StateOf(node), ""});
      continue;
    }
    row.insert(row.end(),
               {s->role.role == NodeRole::kMaster ? "master" : "replica", now.StateOf(node),
                absl::StrCat(s->role.epoch), absl::StrCat(s->last_index), absl::StrCat(s->lag),
                absl::StrCat(s->keys), Bytes(s->memory.used_bytes), s->server.version});
    if (const NodeStatus* old = before ? before->Find(node.name) : nullptr) {
      row.push_back(Rate(old->last_index, s->last_index, now.time - before->time));
      row.push_back(Rate(old->hits + old->misses, s->hits + s->misses, now.time - before->time));
    }
  }
  // Add the joining nodes, which only the master knows.
  if (const NodeStatus* master = now.Find(now.topology.master)) {
    for (const ReplicaStatus& each : master->replicas) {
      if (now.topology.Find(each.name) != nullptr) continue;
      rows.push_back({each.name, each.address, std::string(ToString(each.kind)), "replica",
                      !each.linked   ? "unlinked"
                      : each.syncing ? "syncing"
                                     : "ok",
                      "-", absl::StrCat(each.match_index), absl::StrCat(each.lag), ""});
    }
  }
  return rows;
}

// Leaves out the columns that matter least, until the table is narrow enough.
std::string NarrowTable(std::vector<Row> rows, size_t width) {
  for (const char* title : {"VERSION", "ADDRESS", "KIND", "EPOCH", "INDEX", "KEYS", "MEMORY"}) {
    if (Table(rows).find('\n') <= width) break;
    const auto column = std::ranges::find(rows[0], title) - rows[0].begin();
    for (Row& row : rows) {
      if (column < std::ssize(row)) row.erase(row.begin() + column);
    }
  }
  return Table(rows);
}

std::string LabelsTable(const Topology& topology) {
  std::vector<Row> rows;
  for (const TopologyNode& node : topology.nodes) {
    if (node.labels.empty()) continue;
    rows.push_back({node.name, absl::StrJoin(node.labels, " ", absl::PairFormatter("="))});
  }
  if (rows.empty()) return {};
  rows.insert(rows.begin(), {"NAME", "LABELS"});
  return "\n" + Table(rows);
}

std::string Paragraph(std::vector<std::string> lines) {
  for (std::string& line : lines) line = EscapeControls(line);
  const std::string text = absl::StrJoin(lines, "\n");
  return text.empty() ? text : "\n" + text + "\n";
}

// Returns the first line of the status. `trouble` says why writes are refused, or is empty.
std::string Headline(const Survey& survey, const std::string& trouble) {
  const Topology& group = survey.topology;
  if (trouble.empty()) {
    return absl::StrCat("group ", group.group, ": master ", group.master, ", epoch ", group.epoch,
                        "\n\n");
  }
  return absl::StrCat("group ", group.group,
                      survey.conclusive() ? ": TAKES NO " + absl::AsciiStrToUpper(survey.Refused())
                                          : ": STATE UNKNOWN",
                      ": ", absl::StrReplaceAll(trouble, {{". ", ".\n"}}), "\n\n");
}

// Returns advice for the operator. It begins with each node's unavailable_reason, if that differs
// from the group's. On a vigil-server, that text already names the commands to run. The general
// remedies (dashboard/remedies.h) follow.
std::string RemediesText(const Survey& survey) {
  std::string text;
  for (const auto& [name, status] : survey.nodes) {
    if (status.ok() && !status->unavailable_reason.empty() &&
        status->unavailable_reason != survey.unavailable_reason())
      absl::StrAppend(&text, name, ": ", status->unavailable_reason, "\n\n");
  }
  const std::vector<std::string> remedies = dashboard::Remedies(survey);
  if (!remedies.empty()) text += "What to do, if this lasts:\n";
  for (const std::string& remedy : remedies) {
    absl::StrAppend(&text, "- ", absl::StrReplaceAll(remedy, {{". ", ".\n  "}}), "\n");
  }
  return remedies.empty() ? text : text + "\n";
}

// Returns a line for each of the latest failovers. Asks the node that has run longest, because
// nodes keep their events only in memory.
std::vector<std::string> LatestFailovers(const Client& client, const Survey& survey) {
  constexpr size_t kFailoversShown = 3;
  const ServerStatus* oldest = nullptr;
  for (const auto& [name, status] : survey.nodes) {
    if (status.ok() && (!oldest || status->server.uptime > oldest->uptime))
      oldest = &status->server;
  }
  if (oldest == nullptr) return {};
  const auto events = client.RecentEvents(oldest->node_id);
  if (!events.ok()) return {};
  std::vector<std::string> lines;
  for (const Event& event : *events) {
    if (event.name != sentinel::event_names::kSwitchMaster) continue;
    // The text is "group old-host old-port new-host new-port". Skip the first master, which has no
    // predecessor.
    const std::vector<std::string> words = absl::StrSplit(event.text, ' ');
    if (words.size() != 5 || words[1] == "-") continue;
    lines.push_back(absl::StrCat(absl::FormatTime("  %F %T  ", event.time, absl::LocalTimeZone()),
                                 "from ", words[1], ":", words[2], " to ", words[3], ":",
                                 words[4]));
    if (lines.size() > kFailoversShown) lines.erase(lines.begin());
  }
  if (!lines.empty()) lines.insert(lines.begin(), "The latest failovers:");
  return lines;
}

std::string StatusText(const Client& client, const Survey& survey) {
  const std::string protocol = survey.Protocol();
  return Headline(survey, survey.Advice()) + Table(NodeRows(survey, nullptr)) +
         LabelsTable(survey.topology) + Paragraph(survey.Redundancy()) +
         (protocol.empty()
              ? ""
              : "\n" + absl::StrReplaceAll(protocol, {{": ", ":\n  "}, {"; ", "\n  "}}) + "\n") +
         Paragraph(LatestFailovers(client, survey)) + Paragraph(survey.Remarks());
}

// Returns one screen of `top`. The rows left below the table show the newest events.
std::string TopText(const Survey& now, const Survey& before, const std::deque<std::string>& events,
                    Screen::Size size) {
  std::string text = absl::StrCat(
      absl::FormatTime("%H:%M:%S  ", now.time, absl::LocalTimeZone()), Headline(now, now.Advice()),
      NarrowTable(NodeRows(now, &before), size.columns), Paragraph(now.Remarks()), "\n");
  const size_t used = std::ranges::count(text, '\n');
  const size_t shown = std::min(events.size(), size.rows - std::min(used, size.rows));
  return text + absl::StrJoin(events.end() - shown, events.end(), "");
}

std::string StatusJson(const Survey& survey) {
  std::vector<std::string> nodes;
  for (const auto& [name, status] : survey.nodes) {
    nodes.push_back(absl::StrCat(
        JsonString(name), ":",
        status.ok() ? InfoJson(*status)
                    : absl::StrCat(
                          "{\"error\":", JsonString(std::string(status.status().message())), "}")));
  }
  const Topology& group = survey.topology;
  return absl::StrCat(
      "{\"group\":", JsonString(group.group), ",\"master\":", JsonString(group.master),
      ",\"master_address\":", JsonString(group.master_address), ",\"epoch\":", group.epoch,
      ",\"unavailable_reason\":", JsonString(survey.unavailable_reason()), ",\"nodes\":{",
      absl::StrJoin(nodes, ","), "}}\n");
}

bool IsShown(const Event& event, const Arguments& arguments) {
  return arguments.all || event.missed != 0 ||
         !sentinel::event_names::IsStep(event.name, event.text);
}

std::string LineOf(const std::string& node, const Event& event) {
  return absl::StrCat(
      Clock(event.time), " ", node, " ", event.name, " ", EscapeControls(event.text),
      event.missed == 0 ? "" : absl::StrCat(" (after ", event.missed, " that were missed)"), "\n");
}

// Passes formatted events from the client's callback thread to the printing thread.
struct EventLines {
  Mutex mu;
  std::vector<std::string> lines ABSL_GUARDED_BY(mu);
} collected;

// Returns the recent events of all reachable nodes, ordered by the nodes' timestamps.
std::vector<std::string> RecentLines(const Client& client, const Arguments& arguments) {
  std::multimap<absl::Time, std::string> by_time;
  for (const TopologyNode& node : client.topology().nodes) {
    const auto events = client.RecentEvents(node.name);
    if (!events.ok()) {
      by_time.emplace(absl::InfiniteFuture(), absl::StrCat(events.status().message(), "\n"));
      continue;
    }
    for (const Event& event : *events) {
      if (IsShown(event, arguments)) by_time.emplace(event.time, LineOf(node.name, event));
    }
  }
  std::vector<std::string> lines;
  for (auto& [time, line] : by_time) lines.push_back(std::move(line));
  return lines;
}

// Returns the event lines collected since the last call, except the lines in `recent`.
std::vector<std::string> NewLines(const std::vector<std::string>& recent) {
  const MutexLock lock(collected.mu);
  std::erase_if(collected.lines,
                [&](const std::string& line) { return std::ranges::count(recent, line) != 0; });
  return std::exchange(collected.lines, {});
}

Answer ShowRecipes(const std::vector<Row>& rows) {
  std::cout << Table(rows);
  if (rows.size() > NodeStatus::kMaxRecipes)
    std::cerr << "Only the first " << NodeStatus::kMaxRecipes << " are shown.\n";
  return true;
}

absl::StatusOr<dashboard::HttpServer> ListenForHttp(const Arguments& arguments, const char* what,
                                                    const char* path) {
  const std::string& host = arguments.bind;
  auto http = dashboard::HttpServer::Listen(host, arguments.port);
  if (!http.ok()) return http;
  std::cout << what << " at http://" << (host.find(':') == host.npos ? host : "[" + host + "]")
            << ":" << http->port() << path << std::endl;
  return http;
}

// Serves the metrics over HTTP. The Host header is not checked, because Prometheus may address its
// targets by any name.
Answer ServeMetrics(Client& client, const Arguments& arguments) {
  auto http = ListenForHttp(arguments, "The metrics are", "/metrics");
  if (!http.ok()) return http.status();
  // Exit on SIGTERM. Without a handler, PID 1 of a container would ignore that signal.
  std::signal(SIGTERM, [](int) { std::_Exit(0); });
  const auto answer = [&](const dashboard::HttpRequest& request) -> dashboard::HttpResponse {
    if (request.path != "/metrics") return {.status = "404 Not Found"};
    const absl::StatusOr<NodeStatus> status = client.status(arguments.node);
    if (!status.ok())
      return {.status = "503 Service Unavailable",
              .body = absl::StrCat(status.status().message(), "\n")};
    return {.type = kMetricsContentType, .body = Metrics(*status)};
  };
  while (true) http->ServeFor(absl::Seconds(1), answer);
}

}  // namespace

void CollectEvent(const Arguments& arguments, const std::string& node, const Event& event) {
  if (!IsShown(event, arguments)) return;
  const MutexLock lock(collected.mu);
  collected.lines.push_back(LineOf(node, event));
}

Answer ShowStatus(Client& client, const Arguments& arguments) {
  const Survey survey(client);
  std::cout << (arguments.json ? StatusJson(survey) : StatusText(client, survey));
  return dashboard::Remedies(survey).empty();
}

Answer ShowInfo(Client& client, const Arguments& arguments) {
  const absl::StatusOr<NodeStatus> status = client.status(arguments.node);
  if (!status.ok()) return status.status();
  const std::string text = InfoText(*status, arguments.other);
  if (text.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat("there is no section '", arguments.other, "'; leave it out to see all"));
  }
  std::cout << text;
  return true;
}

Answer ShowMetrics(Client& client, const Arguments& arguments) {
  if (arguments.serve) return ServeMetrics(client, arguments);
  const absl::StatusOr<NodeStatus> status = client.status(arguments.node);
  if (status.ok()) std::cout << Metrics(*status);
  return Yes(status.status());
}

Answer ShowQueues(Client& client, const Arguments&) {
  const absl::StatusOr<NodeStatus> status = client.status();
  if (!status.ok()) return status.status();
  std::vector<Row> rows = {{"QUEUE", "READY", "RUNNING", "DELAYED", "DEAD", "OLDEST"}};
  for (const QueueStatus& each : status->queues) {
    rows.push_back({Printable(each.name), absl::StrCat(each.ready), absl::StrCat(each.running),
                    absl::StrCat(each.delayed), absl::StrCat(each.dead),
                    dashboard::Age(each.oldest_age)});
  }
  return ShowRecipes(rows);
}

Answer ShowLocks(Client& client, const Arguments&) {
  const absl::StatusOr<NodeStatus> status = client.status();
  if (!status.ok()) return status.status();
  std::vector<Row> rows = {{"LOCK", "TOKEN", "WAITERS", "HOLDER"}};
  for (const LockStatus& each : status->locks) {
    rows.push_back({Printable(each.name), absl::StrCat(each.token), absl::StrCat(each.waiters),
                    Printable(dashboard::HolderOf(each))});
  }
  return ShowRecipes(rows);
}

Answer Explain(Client& client, const Arguments&) {
  const Survey survey(client);
  // Show the master's view of the candidates, or any member's view if there is no master.
  const NodeStatus* judge = survey.Find(survey.topology.master);
  const FailoverReport* newest = nullptr;
  for (const auto& [name, status] : survey.nodes) {
    if (!status.ok()) continue;
    if (judge == nullptr || judge->candidates.empty()) judge = &*status;
    const std::optional<FailoverReport>& report = status->last_failover;
    if (report && (newest == nullptr || report->epoch > newest->epoch)) newest = &*report;
  }
  if (judge == nullptr) return absl::UnavailableError(survey.unavailable_reason());
  std::cout << Headline(survey, survey.unavailable_reason()) << RemediesText(survey);
  const Topology& group = survey.topology;
  if (newest == nullptr) {
    std::cout << "No reachable node has a record of a failover.\n";
  } else if (newest->epoch < group.epoch && !group.master.empty()) {
    std::cout << "No reachable node has a record of how " << group.master
              << " became master. The old master may have handed its role over at a "
                 "shutdown: see its log messages.\n\nAn earlier failover, "
              << ToString(*newest);
  } else {
    std::cout << "The last failover, " << ToString(*newest);
  }
  if (!judge->possible_loss.empty())
    std::cout << "\nPossible loss: " << judge->possible_loss << "\n";
  std::cout << "\nThe last check: " << ToString(survey.LastCheck()) << ".\n";
  std::cout << "\nWho could be master next, according to " << judge->server.node_id << ":\n";
  for (Candidate each : judge->candidates) {
    if (each.ineligible_reason.empty() && survey.FailoverLacksSentinels())
      each.ineligible_reason = "would not be promoted: sentinels are missing";
    std::cout << "  " << ToString(each) << "\n";
  }
  if (const std::string warning = survey.SentinelWarning();
      // Skip the warning about missing sentinels if the replicas need those sentinels to get their
      // votes. In that case RemediesText() has already included the warning.
      !warning.empty() && !survey.VotesAwaitSentinels())
    std::cout << "\n" << absl::StrReplaceAll(warning, {{". ", ".\n"}}) << "\n";
  return true;
}

Answer Top(Client& client, const Arguments& arguments) {
  constexpr size_t kEventsShown = 12;
  const std::vector<std::string> recent = RecentLines(client, arguments);
  std::deque<std::string> events(recent.begin(), recent.end());
  Survey before(client);
  const Screen screen;
  for (uint64_t shown = 0; std::cout && (arguments.count == 0 || shown < arguments.count);
       ++shown) {
    // Draw the first frame early, but late enough to compute rates.
    const absl::Duration pause =
        shown == 0 ? std::min(arguments.interval, absl::Milliseconds(200)) : arguments.interval;
    if (!screen.Wait(pause)) break;
    Survey now(client);
    for (std::string& line : NewLines(recent)) events.push_back(std::move(line));
    while (events.size() > kEventsShown) events.pop_front();
    screen.Draw(TopText(now, before, events, screen.size()));
    before = std::move(now);
  }
  return true;
}

Answer ServePage(Client& client, const Arguments& arguments) {
  auto http = ListenForHttp(arguments, "The status page is", "/");
  if (!http.ok()) return http.status();
  dashboard::StatusPage page([&] { return Survey(client); });
  while (true) {
    // Ask the master by name, so that the call does not wait for a new master if this master is
    // down.
    if (const std::string master = client.topology().master; !master.empty())
      page.NoteFailover(client.status(master).value_or(NodeStatus{}));
    http->ServeFor(absl::Seconds(1), [&](const dashboard::HttpRequest& request) {
      const auto refusal = RefuseRebinding(request);
      return refusal ? *refusal : page.Answer(request);
    });
  }
}

Answer ShowEvents(Client& client, const Arguments& arguments) {
  const std::vector<std::string> recent = RecentLines(client, arguments);
  std::cout << absl::StrJoin(recent, "") << std::flush;
  while (arguments.follow && std::cout) {
    absl::SleepFor(absl::Milliseconds(50));
    std::cout << absl::StrJoin(NewLines(recent), "") << std::flush;
  }
  return true;
}

}  // namespace vigil::cli
