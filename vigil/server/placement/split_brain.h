// Decides which of two groups goes on, if both belong to one deployment. Pure.
//
// If one group has detached from the other, both go on, unless sentinels reclaim one of them.
// Otherwise the first of these rules that tells the groups apart decides:
//
//   1. A master that may hold a quorum's writes outranks one that does not.
//   2. A log with writes outranks a log without any.
//   3. Data outrank a group that was founded empty while those data existed.
//   4. The group on which a majority of the sentinels agrees outranks the other.
//
// The loser follows the winner. But it only refuses writes, and keeps its data, if it may hold a
// quorum's writes. If no rule decides, the younger group refuses writes.
#ifndef VIGIL_SERVER_PLACEMENT_SPLIT_BRAIN_H_
#define VIGIL_SERVER_PLACEMENT_SPLIT_BRAIN_H_

#include "vigil/server/placement/server_facts.h"

namespace vigil::redis {

// Why two servers count as parts of one deployment. An address alone may be a stranger's by now.
struct Relation {
  bool known = false;  // the own server knows the other one by its name
  // The other group, or one of its sentinels, counts the own server as its own.
  bool claimed = false;
  // An operator has moved that server from one group to the other, so it proves no relation.
  bool moved = false;
};

// In rising order of their effect on the own server.
enum class Resolution {
  kNone,     // the groups are independent, or the other one must act first
  kPrevail,  // claim the other server
  kRefuseWrites,
  kFollow,
};

// What `own` does about the group of `other`. REQUIRES: `other` is a master, or has none.
Resolution Resolve(const ServerFacts& own, const ServerFacts& other, Relation relation);

// Whether one of the two groups has detached from the other.
bool AreForks(const ServerFacts& a, const ServerFacts& b);
// Rule 3: whether the group of `a` was founded empty while the data of `b` existed.
bool StartedEmptyBeside(const ServerFacts& a, const ServerFacts& b);

}  // namespace vigil::redis

#endif  // VIGIL_SERVER_PLACEMENT_SPLIT_BRAIN_H_
