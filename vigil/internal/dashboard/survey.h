// Survey: a whole group at about one moment, and what that means to an operator.
#ifndef VIGIL_INTERNAL_DASHBOARD_SURVEY_H_
#define VIGIL_INTERNAL_DASHBOARD_SURVEY_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/clock.h"
#include "vigil/client.h"
#include "vigil/status.h"

namespace vigil::dashboard {

struct Survey {
  // Asks each node in turn, for up to the client's time-out.
  explicit Survey(const Client& client);
  // The group as far as one node knows it.
  explicit Survey(const NodeStatus& own);

  // Null: the node has not answered.
  const NodeStatus* Find(const std::string& name) const;
  // Why the group takes no writes, in full. Empty: it takes them.
  std::string unavailable_reason() const;
  // The same in two short sentences: who is missing, and what to do.
  std::string Advice() const;
  // What the group refuses for that reason: "writes", or only "quorum writes".
  std::string Refused() const;
  // False: the group may be well, but its master does not answer here.
  bool conclusive() const;
  // The newest that any node knows of.
  CheckReport LastCheck() const;
  // The nodes that take writes as masters, beside the group's.
  std::vector<std::string> Rivals() const;
  // Why the group and a node that runs refuse each other; empty: they do not.
  std::string RefusalOf(const std::string& name) const;
  // "ok", "down", "syncing", ...
  std::string StateOf(const TopologyNode& node) const;
  // The group's protocol, and who holds back an upgrade. Empty: the master does not answer.
  std::string Protocol() const;
  // The mode, the sentinels, and whether there is only one copy of the data, a sentence each.
  // Empty: the master does not answer.
  std::vector<std::string> Redundancy() const;
  // Whether the master hears too few sentinels, and the group cannot fail over without them.
  bool FailoverLacksSentinels() const;
  // Whether the replicas have lost their votes, and the sentinels that would restore the votes are missing.
  bool VotesAwaitSentinels() const;
  // Says that the master hears too few sentinels, and what to do. Empty: none are missing.
  std::string SentinelWarning() const;
  // Each cache, summed over the nodes that have answered, and ordered by name.
  std::vector<CacheStatus> Caches() const;
  // What needs attention, a line each.
  std::vector<std::string> Remarks() const;

  absl::Time time = absl::Now();
  std::map<std::string, absl::StatusOr<NodeStatus>> nodes;
  Topology topology;
};

// How sizes and strings are written, for people and for JSON.
std::string Bytes(uint64_t bytes);    // "12.3 MiB"
std::string Age(absl::Duration age);  // "1m3s"
// "b", "b (silent for 12s)" or "-".
std::string HolderOf(const LockStatus& lock);
// "85.0 %", with stale hits as hits; "-" before the first request.
std::string HitRatioOf(const CacheStatus& cache);
// With its quotes. The result is ASCII, and has nothing that HTML takes for markup.
std::string JsonString(const std::string& text);

}  // namespace vigil::dashboard

#endif  // VIGIL_INTERNAL_DASHBOARD_SURVEY_H_
