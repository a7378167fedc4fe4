// The commands that look at a group.
#include <algorithm>
#include <deque>
#include <iostream>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "engine/base/mutex.h"
#include "vigil/cli/commands.h"
#include "vigil/cli/terminal.h"
#include "vigil/info.h"
#include "vigil/metrics.h"

namespace vigil::cli {
namespace {

// The whole group at about one moment.
struct Survey {
  explicit Survey(const Client& client) {
    for (const TopologyNode& node : client.topology().nodes)
      nodes.emplace(node.name, client.Status(node.name));
    topology = client.topology();  // by now every node has been heard
    // The first to answer may have named nodes that the group no longer has.
    std::erase_if(nodes, [&](const auto& each) {
      return topology.Find(each.first) == nullptr;
    });
  }
  const NodeStatus* Find(const std::string& name) const {
    const auto it = nodes.find(name);
    return it != nodes.end() && it->second.ok() ? &*it->second : nullptr;
  }
  // Empty: the master takes writes.
  std::string obstacle() const {
    if (const NodeStatus* master = Find(topology.master))
      return master->obstacle;
    return topology.obstacle.empty() ? "the master is not in reach from here"
                                     : topology.obstacle;
  }

  absl::Time time = absl::Now();
  std::map<std::string, absl::StatusOr<NodeStatus>> nodes;
  Topology topology;
};

std::string StateOf(const Survey& survey, const TopologyNode& node,
                    const NodeStatus& status) {
  if (!status.health.ok()) return "unhealthy";
  if (status.syncing) return "syncing";
  if (status.role.role != NodeRole::kMaster && !status.linked)
    return "unlinked";
  // A member that has lost its data may be the master of a new group.
  const NodeStatus* const master = survey.Find(survey.topology.master);
  if (master != nullptr && status.lineage != master->lineage)
    return "other data";
  const bool listed_as_voter = node.kind != MemberKind::kReadReplica &&
                               node.kind != MemberKind::kNewcomer;
  return listed_as_voter && status.kind != node.kind ? "no vote" : "ok";
}

std::string Rate(uint64_t before, uint64_t now, absl::Duration between) {
  if (now < before) return "-";  // it has restarted
  return absl::StrFormat("%.0f", static_cast<double>(now - before) /
                                     absl::ToDoubleSeconds(between));
}

// With rates, if there is a survey `before`.
std::string NodesTable(const Survey& now, const Survey* before) {
  std::vector<Row> rows = {{"NAME", "ADDRESS", "KIND", "ROLE", "STATE", "EPOCH",
                            "INDEX", "LAG", "KEYS", "MEMORY"}};
  if (before != nullptr) rows[0].insert(rows[0].end(), {"WRITES/S", "READS/S"});
  for (const TopologyNode& node : now.topology.nodes) {
    Row& row = rows.emplace_back(
        Row{node.name, node.address, std::string(ToString(node.kind))});
    const NodeStatus* const s = now.Find(node.name);
    if (s == nullptr) {
      row.insert(row.end(),
                 {"-", node.sdown_count > 0 ? "down" : "unreachable", ""});
      continue;
    }
    row.insert(row.end(),
               {s->role.role == NodeRole::kMaster ? "master" : "replica",
                StateOf(now, node, *s), absl::StrCat(s->role.epoch),
                absl::StrCat(s->last_index), absl::StrCat(s->lag),
                absl::StrCat(s->keys), Bytes(s->memory.used_bytes)});
    if (const NodeStatus* old = before ? before->Find(node.name) : nullptr) {
      row.push_back(
          Rate(old->last_index, s->last_index, now.time - before->time));
      row.push_back(Rate(old->hits + old->misses, s->hits + s->misses,
                         now.time - before->time));
    }
  }
  // Only the master knows those that wait to be added.
  if (const NodeStatus* master = now.Find(now.topology.master)) {
    for (const ReplicaStatus& each : master->replicas) {
      if (now.topology.Find(each.name) != nullptr) continue;
      rows.push_back(
          {each.name, each.address, std::string(ToString(each.kind)), "replica",
           !each.linked   ? "unlinked"
           : each.syncing ? "syncing"
                          : "ok",
           "-", absl::StrCat(each.held_index), absl::StrCat(each.lag), ""});
    }
  }
  return Table(rows);
}

std::string LabelsTable(const Topology& topology) {
  std::vector<Row> rows;
  for (const TopologyNode& node : topology.nodes) {
    if (node.labels.empty()) continue;
    rows.push_back(
        {node.name, absl::StrJoin(node.labels, " ", absl::PairFormatter("="))});
  }
  if (rows.empty()) return {};
  rows.insert(rows.begin(), {"NAME", "LABELS"});
  return "\n" + Table(rows);
}

// What needs attention, a line each.
std::string Remarks(const Survey& survey) {
  std::string text;
  std::set<std::string> losses;  // every node knows of the same
  const NodeStatus* const master = survey.Find(survey.topology.master);
  for (const auto& [name, status] : survey.nodes) {
    const auto remark = [&, &node = name](const auto&... words) {
      absl::StrAppend(&text, node, ": ", words..., "\n");
    };
    if (!status.ok()) {
      absl::StrAppend(&text, status.status().message(), "\n");
      continue;
    }
    if (!status->health.ok()) remark(status->health.message());
    if (!status->refusal.empty()) remark(status->refusal);
    if (!status->members_change.empty())
      remark("change of members: ", status->members_change);
    if (status->dropped_writes != 0)
      remark(status->dropped_writes,
             " writes were dropped; see `vigil-cli dropped`");
    if (status->missing_records != 0)
      remark("the last failover lost at least ", status->missing_records,
             " records");
    if (!status->possible_loss.empty() &&
        losses.insert(status->possible_loss).second)
      remark("possible loss: ", status->possible_loss);
    if (!status->memory.warning.empty()) remark(status->memory.warning);
    if (status->tilt) remark("its process has stood still (TILT)");
    if (master != nullptr && status->server.version != master->server.version)
      remark("version ", status->server.version, "; the master has ",
             master->server.version);
    for (const WorkStatus& work : status->works)
      remark(work.what, " at ", Bytes(work.bytes), " of ",
             Bytes(work.total_bytes));
  }
  return text.empty() ? text : "\n" + text;
}

std::string StatusText(const Survey& now, const Survey* before) {
  const Topology& group = now.topology;
  const std::string obstacle = now.obstacle();
  return absl::StrCat(
      "group ", group.group, ": ",
      obstacle.empty()
          ? absl::StrCat("master ", group.master, ", epoch ", group.epoch)
          : absl::StrCat(now.Find(group.master) || !group.obstacle.empty()
                             ? "TAKES NO WRITES: "
                             : "STATE UNKNOWN: ",
                         obstacle),
      "\n\n", NodesTable(now, before),
      before == nullptr ? LabelsTable(group) : "", Remarks(now));
}

std::string StatusJson(const Survey& survey) {
  std::vector<std::string> nodes;
  for (const auto& [name, status] : survey.nodes) {
    nodes.push_back(absl::StrCat(
        JsonString(name), ":",
        status.ok()
            ? InfoJson(*status)
            : absl::StrCat("{\"error\":",
                           JsonString(std::string(status.status().message())),
                           "}")));
  }
  const Topology& group = survey.topology;
  return absl::StrCat("{\"group\":", JsonString(group.group),
                      ",\"master\":", JsonString(group.master),
                      ",\"master_address\":", JsonString(group.master_address),
                      ",\"epoch\":", group.epoch,
                      ",\"obstacle\":", JsonString(survey.obstacle()),
                      ",\"nodes\":{", absl::StrJoin(nodes, ","), "}}\n");
}

std::string LineOf(const std::string& node, const Event& event) {
  return absl::StrCat(
      Clock(event.time), " ", node, " ", event.name, " ", event.text,
      event.missed == 0
          ? ""
          : absl::StrCat(" (after ", event.missed, " that were missed)"),
      "\n");
}

// Lines of events, from the client's thread to the one that prints.
struct EventLines {
  Mutex mu;
  std::vector<std::string> lines ABSL_GUARDED_BY(mu);
} collected;

std::vector<std::string> TakeCollected() {
  const MutexLock lock(collected.mu);
  return std::exchange(collected.lines, {});
}

// Of all nodes in reach, by their clocks.
std::vector<std::string> RecentLines(const Client& client) {
  std::multimap<absl::Time, std::string> by_time;
  for (const TopologyNode& node : client.topology().nodes) {
    const auto events = client.RecentEvents(node.name);
    if (!events.ok()) {
      by_time.emplace(absl::InfiniteFuture(),
                      absl::StrCat(events.status().message(), "\n"));
      continue;
    }
    for (const Event& event : *events)
      by_time.emplace(event.time, LineOf(node.name, event));
  }
  std::vector<std::string> lines;
  for (auto& [time, line] : by_time) lines.push_back(std::move(line));
  return lines;
}

// Those that were collected since, and are not among the `recent` ones.
std::vector<std::string> NewLines(const std::vector<std::string>& recent) {
  std::vector<std::string> lines = TakeCollected();
  std::erase_if(lines, [&](const std::string& line) {
    return std::ranges::count(recent, line) != 0;
  });
  return lines;
}

}  // namespace

void CollectEvent(const std::string& node, const Event& event) {
  const MutexLock lock(collected.mu);
  collected.lines.push_back(LineOf(node, event));
}

Answer ShowStatus(Client& client, const Arguments& arguments) {
  const Survey survey(client);
  std::cout << (arguments.json ? StatusJson(survey)
                               : StatusText(survey, nullptr));
  return survey.obstacle().empty();
}

Answer ShowInfo(Client& client, const Arguments& arguments) {
  const absl::StatusOr<NodeStatus> status = client.Status(arguments.node);
  if (!status.ok()) return status.status();
  const std::string text = InfoText(*status, arguments.other);
  if (text.empty()) {
    return absl::InvalidArgumentError(
        absl::StrCat("there is no section '", arguments.other,
                     "'; leave it out to see all"));
  }
  std::cout << text;
  return true;
}

Answer ShowMetrics(Client& client, const Arguments& arguments) {
  const absl::StatusOr<NodeStatus> status = client.Status(arguments.node);
  if (status.ok()) std::cout << Metrics(*status);
  return Yes(status.status());
}

Answer Explain(Client& client, const Arguments&) {
  const Survey survey(client);
  // The master judges the candidates; without one, any member will.
  const NodeStatus* judge = survey.Find(survey.topology.master);
  const FailoverReport* newest = nullptr;
  for (const auto& [name, status] : survey.nodes) {
    if (!status.ok()) continue;
    if (judge == nullptr || judge->candidates.empty()) judge = &*status;
    const std::optional<FailoverReport>& report = status->last_failover;
    if (report && (newest == nullptr || report->epoch > newest->epoch))
      newest = &*report;
  }
  if (judge == nullptr) return absl::UnavailableError(survey.obstacle());
  if (!survey.obstacle().empty())
    std::cout << "The group takes no writes: " << survey.obstacle() << "\n\n";
  const Topology& group = survey.topology;
  if (newest == nullptr) {
    std::cout << "No node in reach remembers a failover.\n";
  } else if (newest->epoch < group.epoch && !group.master.empty()) {
    std::cout << "No node in reach remembers how " << group.master
              << " became master in epoch " << group.epoch
              << ". A master that is stopped hands over, and only its own log "
                 "tells of that.\n\nAn earlier failover, "
              << ToString(*newest);
  } else {
    std::cout << "The last failover, " << ToString(*newest);
  }
  if (!judge->possible_loss.empty())
    std::cout << "\nPossible loss: " << judge->possible_loss << "\n";
  std::cout << "\nThe next master, as " << judge->server.node_id
            << " sees it:\n";
  for (const Candidate& each : judge->candidates)
    std::cout << "  " << ToString(each) << "\n";
  return true;
}

Answer Top(Client& client, const Arguments& arguments) {
  constexpr size_t kEventsShown = 12;
  const std::vector<std::string> recent = RecentLines(client);
  std::deque<std::string> events(recent.begin(), recent.end());
  Survey before(client);
  for (uint64_t shown = 0;
       std::cout && (arguments.count == 0 || shown < arguments.count);
       ++shown) {
    // The first picture comes soon, but late enough for rates.
    absl::SleepFor(shown == 0
                       ? std::min(arguments.interval, absl::Milliseconds(200))
                       : arguments.interval);
    Survey now(client);
    for (std::string& line : NewLines(recent))
      events.push_back(std::move(line));
    while (events.size() > kEventsShown) events.pop_front();
    // Long lines are cut, not wrapped, so that the table stays on the screen.
    const bool screen = OutputIsTerminal();
    std::cout << (screen ? "\033[H\033[J\033[?7l" : "") << Clock(now.time)
              << "  " << StatusText(now, &before) << "\n"
              << absl::StrJoin(events, "") << (screen ? "\033[?7h" : "\n")
              << std::flush;
    before = std::move(now);
  }
  return true;
}

Answer ShowEvents(Client& client, const Arguments& arguments) {
  const std::vector<std::string> recent = RecentLines(client);
  std::cout << absl::StrJoin(recent, "") << std::flush;
  while (arguments.follow && std::cout) {
    absl::SleepFor(absl::Milliseconds(50));
    std::cout << absl::StrJoin(NewLines(recent), "") << std::flush;
  }
  return true;
}

}  // namespace vigil::cli
