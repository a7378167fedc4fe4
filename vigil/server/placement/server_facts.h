// ServerFacts: the facts about one server on which Placement bases its decisions.
#ifndef VIGIL_SERVER_PLACEMENT_SERVER_FACTS_H_
#define VIGIL_SERVER_PLACEMENT_SERVER_FACTS_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "vigil/internal/node_facts.h"

namespace vigil::redis {

// How long servers wait for others that start at about the same time.
inline constexpr absl::Duration kGracePeriod = absl::Seconds(5);

struct ServerFacts : NodeFacts {
  // The fields in this block, and `witnessed`, are sent to other servers in NodeFacts::note.
  bool loading = false;        // The server is still loading its data.
  bool has_writes = false;     // The log has writes, even if no keys remain.
  bool pending = false;        // The server is about to follow another server, and refuses writes.
  bool follows_redis = false;  // The server is the master of a group that follows a real Redis.
  bool may_found = false;      // The server has no group, and is willing to found one.
  Origin dump = Origin::kEmpty;  // The kind of data with which the server would found a group.
  std::string replicaof = {};
  std::vector<uint64_t> left = {};  // The replication IDs of groups that the server has left.

  // False if the facts come from the Redis port, where a server does not prove who it is.
  bool proven = true;
  bool is_redis = false;  // The server is a real Redis, so the other facts are unknown.

  // The remaining fields are set only for the local server.
  bool has_keys = false;
  // True if this process has moved its old data away to join another group, and does not have that
  // group's data yet.
  bool is_moving = false;
  bool has_backup = false;   // True if those old data are in memory, for a server without a disk.
  std::string source = {};   // The address of the Redis that the server follows.
  bool source_lost = false;  // True if the link to `source` is down.

  std::string ToNote() const;
  static ServerFacts FromNote(NodeFacts node);

  // Returns true if the server may hold writes that a quorum has acknowledged.
  bool has_quorum_writes() const { return strict && votes && has_writes; }
};

// Maps each probed address to the server's answer, or to nullopt if there was no answer.
using Probes = std::map<std::string, std::optional<ServerFacts>>;

// Both functions return null if the server has not answered. ProvenAnswerOf() also returns null if
// the answer is not authenticated.
const ServerFacts* AnswerOf(const Probes& probes, const std::string& address);
const ServerFacts* ProvenAnswerOf(const Probes& probes, const std::string& address);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PLACEMENT_SERVER_FACTS_H_
