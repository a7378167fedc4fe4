#include "vigil/server/placement/split_brain.h"

#include <algorithm>
#include <tuple>

namespace vigil::redis {
namespace {

// Within a lineage the nodes find their master themselves, unless a strict side and an available
// side refuse each other.
bool AreTwoGroups(const ServerFacts& own, const ServerFacts& other) {
  if (!own.listed || !other.listed || other.loading || other.follows_redis) return false;
  if (own.lineage != other.lineage) return own.has_group() && other.has_group();
  if (!other.is_master() || own.syncing || own.has_master() != own.is_master()) return false;
  return AreForks(own, other) || own.recovery != other.recovery ||
         (own.is_master() && !(own.Find(other.name) && other.Find(own.name)));
}

// Whether `server` was a member of the group of `other` before it came to its own.
bool HasLeft(const ServerFacts& server, const ServerFacts& other) {
  return other.Find(server.name) || std::ranges::count(other.dropped, server.name) > 0;
}

// By the four rules.
auto RankOf(const ServerFacts& server, const ServerFacts& other) {
  const bool leads_quorum = server.has_quorum_writes() && server.has_master();
  return std::tuple(leads_quorum, server.has_writes,
                    leads_quorum || !StartedEmptyBeside(server, other), server.witnessed);
}

auto TieBreakerOf(const ServerFacts& server) {
  return std::tuple(server.has_master(), ~server.founded_ms, server.recovery, server.lineage,
                    server.name);
}

// The winner has no master yet.
Resolution AwaitMaster(const ServerFacts& own, const ServerFacts& winner) {
  if (own.has_quorum_writes() || !own.has_master()) return Resolution::kNone;
  if (winner.witnessed || (winner.strict && !own.has_writes)) return Resolution::kFollow;
  // Without sentinels no replica is promoted, so an operator must decide.
  const bool has_sentinels = winner.votes || (own.witnessed && winner.Find(own.name));
  return has_sentinels ? Resolution::kRefuseWrites : Resolution::kNone;
}

}  // namespace

// A group that has detached keeps its time and the highest 16 bits of its lineage
// (replication::DetachedLineage). In version 0.4 it keeps the lineage, and gets a new time.
bool AreForks(const ServerFacts& a, const ServerFacts& b) {
  if (a.lineage == b.lineage) return a.founded_ms != b.founded_ms;
  return a.founded_ms == b.founded_ms && a.lineage >> 48 == b.lineage >> 48;
}

bool StartedEmptyBeside(const ServerFacts& a, const ServerFacts& b) {
  if (a.origin != Origin::kEmpty || a.lineage == b.lineage || !b.has_writes) return false;
  // A wall clock may be wrong, so the members' own history comes first.
  if (a.is_founder && HasLeft(a, b)) return true;
  if (HasLeft(b, a) && (b.is_founder || !HasLeft(a, b))) return false;
  return b.founded_ms < a.founded_ms;
}

Resolution Resolve(const ServerFacts& own, const ServerFacts& other, Relation relation) {
  using enum Resolution;
  // One set of sentinels agrees on one group, so two witnessed groups are two deployments.
  if (!AreTwoGroups(own, other) || (own.witnessed && other.witnessed)) return kNone;
  if (!relation.known && !relation.claimed) return kNone;
  const bool is_reclaimed = relation.claimed && other.witnessed && other.is_master();
  if (relation.moved && !is_reclaimed) return kNone;
  // As in Redis, sentinels also take back a replica that has been sent to a stranger.
  const bool has_strayed =
      is_reclaimed && own.has_master() && !own.is_master() && other.Find(own.name);
  const auto ours = RankOf(own, other), theirs = RankOf(other, own);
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
  // A server's own dump is older than the data of the group in which it was saved.
  const bool is_decided = ours != theirs || !own.has_writes || own.lineage == other.lineage ||
                          (own.origin == Origin::kOwnDump && own.founded_ms > other.founded_ms);
  return is_decided ? kFollow : own.has_master() ? kRefuseWrites : kNone;
}

}  // namespace vigil::redis
