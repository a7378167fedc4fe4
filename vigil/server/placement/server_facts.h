// ServerFacts: what Placement knows of a server. Pure.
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
  // These, and `witnessed`, travel in NodeFacts::note.
  bool loading = false;          // the server does not know its data yet
  bool has_writes = false;       // in its log, even if no key is left of them
  bool pending = false;          // it takes no writes, because it is about to follow another server
  bool follows_redis = false;    // it is the master of a group that follows a real Redis
  bool may_found = false;        // it has no group, and would found one
  Origin dump = Origin::kEmpty;  // what it would found that group with
  std::string replicaof = {};
  // The names of members that a takeover has dropped.
  std::vector<std::string> dropped = {};
  std::vector<uint64_t> left = {};  // see PlacementState

  // False if the facts come from the Redis port, where a server does not prove who it is.
  bool proven = true;
  bool is_redis = false;  // a real Redis, of which nothing else is known

  // The rest is known only of the own server.
  bool has_keys = false;
  // This process has set data aside for a move, and does not have the new group's yet.
  bool is_moving = false;
  std::string source = {};   // the address of the Redis that it follows
  bool source_lost = false;  // its link to that Redis is down

  std::string ToNote() const;
  static ServerFacts FromNote(NodeFacts node);

  // Whether the server may hold writes that a quorum has acknowledged.
  bool has_quorum_writes() const { return strict && votes && has_writes; }
};

// The servers that were probed, by the address that was dialled. nullopt: there was no answer.
using Probes = std::map<std::string, std::optional<ServerFacts>>;

// Both return nullptr if the server has not answered; the second also if it has not proved itself.
const ServerFacts* AnswerOf(const Probes& probes, const std::string& address);
const ServerFacts* ProvenAnswerOf(const Probes& probes, const std::string& address);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PLACEMENT_SERVER_FACTS_H_
