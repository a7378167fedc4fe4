// Resolves a split brain: decides which of two groups of the same deployment continues. Pure.
//
// If one group has detached from the other (REPLICAOF NO ONE), both continue, unless sentinels
// reclaim one of them. Otherwise the first of these rules that distinguishes the groups decides:
//
//   1. A master that may hold quorum-acknowledged writes wins over a master that does not.
//   2. A group with writes in its log wins over a group without any.
//   3. The group on which a majority of the sentinels agrees wins.
//
// The loser follows the winner. However, a loser that may hold quorum-acknowledged writes keeps its
// data and only refuses writes. If no rule decides, the younger group refuses writes.
#ifndef VIGIL_SERVER_PLACEMENT_SPLIT_BRAIN_H_
#define VIGIL_SERVER_PLACEMENT_SPLIT_BRAIN_H_

#include "vigil/server/placement/server_facts.h"

namespace vigil::redis {

// The evidence that two servers belong to the same deployment. An address alone is not enough,
// because an unrelated server may have taken that address.
struct Relation {
  bool known = false;  // True if this server knows the other server by name.
  // True if the other group, or one of its sentinels, counts this server as a member.
  bool claimed = false;
  // True if an operator has moved one of the servers between the two groups. `known` and `claimed`
  // then do not show that the groups are related.
  bool moved = false;
};

// The possible decisions, ordered by increasing effect on this server.
enum class Resolution {
  kNone,     // The groups are independent, or the other group must act first.
  kPrevail,  // This group wins, and notifies the other server.
  kRefuseWrites,
  kFollow,
};

// Returns what the server `own` must do about the group of `other`.
// REQUIRES: `other` is a master or has no master.
Resolution Resolve(const ServerFacts& own, const ServerFacts& other, Relation relation);

// Returns true if one of the two groups has detached from the other.
bool AreForks(const ServerFacts& a, const ServerFacts& b);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PLACEMENT_SPLIT_BRAIN_H_
