#include "vigil/server/placement/split_brain.h"

#include <tuple>

namespace vigil::redis {
namespace {

// Returns true if the servers are in separate groups. Servers with the same lineage (Redis'
// replication ID) count as separate only if `other` is a master, `own` follows nobody, and their
// founding times, forced recoveries or member lists disagree.
bool AreTwoGroups(const ServerFacts& own, const ServerFacts& other) {
  if (!own.listed || !other.listed || other.loading || other.follows_redis) return false;
  if (own.lineage != other.lineage) return own.has_group() && other.has_group();
  if (!other.is_master() || own.syncing || own.has_master() != own.is_master()) return false;
  return AreForks(own, other) || own.recovery != other.recovery ||
         (own.is_master() && !(own.Find(other.name) && other.Find(own.name)));
}

// Ranks `server` by the three rules in split_brain.h. The greater tuple wins.
auto RankOf(const ServerFacts& server) {
  const bool leads_quorum = server.has_quorum_writes() && server.has_master();
  return std::tuple(leads_quorum, server.has_writes, server.witnessed);
}

auto TieBreakerOf(const ServerFacts& server) {
  return std::tuple(server.has_master(), ~server.founded_ms, server.recovery, server.lineage,
                    server.name);
}

// Decides what the losing server `own` does while the winning group has no master.
Resolution AwaitMaster(const ServerFacts& own, const ServerFacts& winner) {
  if (own.has_quorum_writes() || !own.has_master()) return Resolution::kNone;
  if (winner.witnessed || (winner.strict && !own.has_writes)) return Resolution::kFollow;
  // Refuse writes only if sentinels can give the winning group a master. Otherwise keep accepting
  // writes, as Redis does.
  const bool has_sentinels = winner.votes || (own.witnessed && winner.Find(own.name));
  return has_sentinels ? Resolution::kRefuseWrites : Resolution::kNone;
}

}  // namespace

// A group that splits off with REPLICAOF NO ONE keeps the founding time of the original group, and
// the highest 16 bits of its lineage (replication::DetachedLineage). In old data, such a group
// instead has the whole lineage, and a new founding time. Both forms are recognized here.
bool AreForks(const ServerFacts& a, const ServerFacts& b) {
  if (a.lineage == b.lineage) return a.founded_ms != b.founded_ms;
  return a.founded_ms == b.founded_ms && a.lineage >> 48 == b.lineage >> 48;
}

Resolution Resolve(const ServerFacts& own, const ServerFacts& other, Relation relation) {
  using enum Resolution;
  // Do nothing if sentinels back both groups. One set of sentinels agrees on only one group, so
  // these are separate deployments.
  if (!AreTwoGroups(own, other) || (own.witnessed && other.witnessed)) return kNone;
  if (!relation.known && !relation.claimed) return kNone;
  const bool is_reclaimed = relation.claimed && other.witnessed && other.is_master();
  if (relation.moved && !is_reclaimed) return kNone;
  // As in Redis, sentinels also take back a replica that has been pointed at an unrelated master.
  const bool has_strayed =
      is_reclaimed && own.has_master() && !own.is_master() && other.Find(own.name);
  const auto ours = RankOf(own), theirs = RankOf(other);
  if (AreForks(own, other) || (has_strayed && !relation.known)) {
    if (!is_reclaimed) return kNone;
  } else if (std::tuple(ours, TieBreakerOf(own)) > std::tuple(theirs, TieBreakerOf(other))) {
    const bool refills = own.origin != Origin::kEmpty && !other.has_writes;
    if (relation.known || refills) return kPrevail;
    return is_reclaimed && own.is_master() ? kRefuseWrites : kNone;
  }
  if (other.pending) return kNone;
  if (!other.is_master()) return AwaitMaster(own, other);
  if (own.has_quorum_writes()) return kRefuseWrites;
  // This group has lost, and normally gives up its data and follows the winner. The exception is a
  // group that lost only by the tie-breaker, and has writes under a different replication ID than
  // the winner. Such a group keeps its data, and at most refuses new writes. The exception does not
  // cover a younger group that was founded from a server's own RDB file, because that file is just
  // an earlier state of the winner's data.
  const bool is_decided = ours != theirs || !own.has_writes || own.lineage == other.lineage ||
                          (own.origin == Origin::kOwnDump && own.founded_ms > other.founded_ms);
  return is_decided ? kFollow : own.has_master() ? kRefuseWrites : kNone;
}

}  // namespace vigil::redis
