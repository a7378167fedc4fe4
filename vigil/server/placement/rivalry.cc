#include "vigil/server/placement/rivalry.h"

#include <algorithm>
#include <cstdint>
#include <tuple>

#include "vigil/redis/config/deployment.h"

namespace vigil::redis {
namespace {

enum class Rank { kDetached, kEmpty, kYoung, kEstablished, kPromised };

Rank RankOf(const Standing& server) {
  if (server.detached) return Rank::kDetached;
  if (server.promised) return Rank::kPromised;
  if (server.history == History::kEstablished) return Rank::kEstablished;
  return server.history == History::kEmpty ? Rank::kEmpty : Rank::kYoung;
}

auto PlaceInOrder(const ServerFacts& server) {
  const Standing& standing = server.standing;
  const Rank rank = RankOf(standing);
  const bool is_established = rank == Rank::kEstablished;
  return std::tuple(rank, is_established && standing.named,
                    is_established ? standing.founded_ms : ~standing.founded_ms,
                    standing.named, server.epoch, server.name);
}

bool Knows(const ServerFacts& server, const std::string& name) {
  return server.Lists(name) ||
         std::ranges::count(server.standing.peers, name) > 0;
}

bool HasHint(const ServerFacts& server, const std::string& address) {
  return std::ranges::count(server.standing.hints, address) > 0;
}

// Within a group the nodes find their master themselves, and keep their data.
bool AreTwoGroups(const ServerFacts& a, const ServerFacts& b) {
  if (a.lineage.empty() || b.lineage.empty()) return false;
  if (a.lineage != b.lineage) return true;
  const auto leads = [](const ServerFacts& server) {
    return server.is_master() || !server.standing.superseded_by.empty();
  };
  return leads(a) && leads(b) && !(a.HasVoter(b.name) && b.HasVoter(a.name));
}

// `a` has just loaded a file, and `b` has nothing. That is what a restore looks like.
bool Refills(const ServerFacts& a, const ServerFacts& b) {
  const History history = a.standing.history;
  return (history == History::kLoaded || history == History::kRestored) &&
         b.standing.history == History::kEmpty;
}

// Whether the group of `other`, which has no master, would get one if that of `own` joined it.
bool CouldElect(const ServerFacts& other, const ServerFacts& own) {
  const auto is_present = [&](const MemberStatus& member) {
    return !Votes(member.kind) || member.name == other.name ||
           own.Lists(member.name);
  };
  return other.standing.named ||
         (other.HasVoter(other.name) &&
          (other.strict || std::ranges::all_of(other.members, is_present)));
}

bool CanFollow(const ServerFacts& own, const ServerFacts& other) {
  if (other.pending) return false;
  // A server without a master may be the old disk of a group that is long gone.
  return other.is_master() ||
         (RankOf(own.standing) < Rank::kEstablished && CouldElect(other, own));
}

bool WouldLoseTooMuch(const ServerFacts& own, const ServerFacts& other) {
  const History theirs = other.standing.history;
  if (own.standing.promised) return true;
  if (own.has_history() && !other.has_history()) return true;
  // A server that stores nothing loads its file at each start, also while its group lives on.
  const bool is_outlived =
      !own.stores && other.is_master() && Knows(other, own.name);
  const bool has_better = theirs == History::kRestored || is_outlived;
  return own.standing.history == History::kRestored && !has_better;
}

}  // namespace

bool AwaitsDecision(const ServerFacts& own, const ServerFacts& master) {
  return own.has_history() && !own.has_master() && master.is_master() &&
         own.lineage != master.lineage && !master.standing.named &&
         !master.standing.detached &&
         master.standing.history != History::kRestored;
}

bool AreRelated(const ServerFacts& a, const ServerFacts& b) {
  return a.lineage == b.lineage || Knows(a, b.name) || Knows(b, a.name) ||
         (HasHint(a, b.address) && HasHint(b, a.address));
}

bool Outranks(const ServerFacts& a, const ServerFacts& b) {
  return PlaceInOrder(a) > PlaceInOrder(b);
}

Verdict Judge(const ServerFacts& own, const ServerFacts& other, bool claimed) {
  // Sentinels agree on one master. So two that are named have different ones.
  if (!AreTwoGroups(own, other) || (own.standing.named && other.standing.named))
    return Verdict::kNoRivals;
  if (AreRelated(own, other)) {
    if (Outranks(own, other)) return Verdict::kGoesOn;
  } else if (claimed && Refills(own, other)) {
    return Verdict::kGoesOn;
  } else if (!(claimed && other.standing.named) && !Refills(other, own)) {
    return Verdict::kNoRivals;
  }
  // As in Redis, only sentinels undo REPLICAOF NO ONE.
  if (own.standing.detached && !other.standing.named) return Verdict::kNoRivals;
  if (!CanFollow(own, other)) return Verdict::kWaits;
  if (!WouldLoseTooMuch(own, other))
    return AwaitsDecision(own, other) ? Verdict::kWaits : Verdict::kFollows;
  // Beside a group without a master, a refusal would leave none.
  return other.is_master() ? Verdict::kRefuses : Verdict::kWaits;
}

}  // namespace vigil::redis
