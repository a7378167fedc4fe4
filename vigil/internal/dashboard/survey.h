// Survey: the status of all nodes of a group at roughly one moment, with methods that explain that
// status to an operator.
#ifndef VIGIL_INTERNAL_DASHBOARD_SURVEY_H_
#define VIGIL_INTERNAL_DASHBOARD_SURVEY_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/clock.h"
#include "vigil/client.h"
#include "vigil/status.h"

namespace vigil::dashboard {

// One cache in the whole group. The inherited counts are summed over the responding nodes.
struct GroupCache : CacheStatus {
  StoredCache stored = {};  // On the master, or else on another node.
};

struct Survey {
  // Queries each node in turn, waiting up to the client's timeout for each.
  explicit Survey(const Client& client);
  // Describes the group from the status of a single node.
  explicit Survey(const NodeStatus& own);

  // Returns the node's status, or null if the node has not answered.
  const NodeStatus* Find(const std::string& name) const;
  // Returns true if the nodes are CacheNodes, which recover without an operator.
  bool HasCacheNodes() const;
  // Returns the full reason why the group refuses writes. Empty if the group accepts writes.
  std::string unavailable_reason() const;
  // Summarizes unavailable_reason() in two short sentences: which nodes are missing, and what to
  // do.
  std::string Advice() const;
  // Returns what an unavailable group refuses: "writes", or only "quorum writes". The words "or
  // reads" follow if every node that has answered refuses plain reads.
  std::string Refused() const;
  // Returns true if the survey can tell whether the group is available. That requires an answer
  // from the master, or from another node while the group is known to be unavailable.
  bool conclusive() const;
  // Returns the newest report of a consistency check that any node has.
  CheckReport LastCheck() const;
  // Returns the nodes, other than the group's master, that act as masters and accept writes.
  std::vector<std::string> Rivals() const;
  // Returns why the group and the running node `name` refuse each other. Empty if there is no
  // refusal.
  std::string RefusalOf(const std::string& name) const;
  // Returns a short label for the node's state, such as "ok", "down" or "syncing".
  std::string StateOf(const TopologyNode& node) const;
  // Describes the group's protocol version and the nodes that block an upgrade. Empty if the master
  // has not answered.
  std::string Protocol() const;
  // Returns sentences about the failover mode, the sentinels, and whether the data have only one
  // copy. Empty if the master has not answered.
  std::vector<std::string> Redundancy() const;
  // Returns true if too few sentinels are in contact with the master, and the group cannot fail
  // over without them.
  bool FailoverLacksSentinels() const;
  // Returns true if the master is the only voter, and too few sentinels are in contact with it. The
  // replicas of a vigil-server get votes only while sentinels watch the group.
  bool VotesAwaitSentinels() const;
  // Returns a warning, with advice, if too few sentinels are in contact with the master. Empty
  // otherwise.
  std::string SentinelWarning() const;
  // Returns the statistics of each cache, ordered by name.
  std::vector<GroupCache> Caches() const;
  // Returns one line for each condition that needs the operator's attention.
  std::vector<std::string> Remarks() const;

  absl::Time time = absl::Now();
  std::map<std::string, absl::StatusOr<NodeStatus>> nodes;
  Topology topology;
};

// Formatting functions for human-readable output.
std::string Bytes(uint64_t bytes);    // For example, "12.3 MiB".
std::string Age(absl::Duration age);  // For example, "1m3s".
// Returns the holder's name, as in "b" or "b (silent for 12s)". Returns "-" if the lock is free.
std::string HolderOf(const LockStatus& lock);
// Returns a ratio such as "85.0 %", counting stale hits as hits. Returns "-" before the first
// request.
std::string HitRatioOf(const CacheStatus& cache);
// Returns the most frequent causes of the cache's misses, as in "expired 60 %, cleared 5 %", or "-".
std::string MissCausesOf(const CacheStatus& cache);

}  // namespace vigil::dashboard

#endif  // VIGIL_INTERNAL_DASHBOARD_SURVEY_H_
