#include "sentinel/failover/successor.h"

#include <algorithm>
#include <cstddef>
#include <tuple>

#include "absl/strings/str_cat.h"
#include "sentinel/failover/ballot.h"

namespace vigil::sentinel {

using replication::Configuration;
using replication::Member;
using replication::MemberView;

namespace {

constexpr absl::Duration kPollInterval = absl::Milliseconds(10);

// Stricter than reachable(): also false if the last ping failed, as it does for a peer that has
// just closed.
bool IsUp(const Instance& peer) { return peer.reachable() && peer.down_reason.empty(); }

// Returns true if a peer that is not up may be up in a moment. That includes a peer whose first
// answer is still to come.
bool IsReturning(const Instance& peer, MonoTime now) {
  return peer.sdown ? now < peer.ping.returning_until : !peer.rival;
}

// True if the peer does not count towards a quorum now, but has restarted and will count again by
// itself.
bool IsRejoining(const Topology& topology, const Instance& peer, MonoTime now) {
  if (!IsUp(peer)) return IsReturning(peer, now);
  const MemberView& view = *peer.view;
  return !topology.Counts(peer) && view.healthy && !view.old_copy &&
         (!view.lineage || view.lineage == topology.own().view->lineage);
}

HandoverObstacle CheckCandidate(const Topology& topology, const MemberView& master,
                                const Instance& candidate, MonoTime now) {
  const auto unfit = [&](const char* why) {
    return HandoverObstacle{absl::FailedPreconditionError(absl::StrCat(candidate.name, " ", why))};
  };
  const auto unavailable = [&](const std::string& why, bool transient) {
    return HandoverObstacle{absl::UnavailableError(absl::StrCat(candidate.name, " ", why)),
                            transient};
  };
  if (!topology.IsNamed(candidate)) return unfit("is not a voting member");
  if (!IsUp(candidate)) return unavailable("is down", IsReturning(candidate, now));
  const MemberView& view = *candidate.view;
  if (view.old_copy) return unfit("has an old copy of its data_dir");
  if (!view.healthy) return unfit("has a failed disk, or hangs");
  if (view.priority == 0) return unfit("has priority 0");
  // Refuse a candidate whose application is unhealthy, unless the master has priority 0 and takes
  // no writes until it has handed over. An unhealthy master is better than that.
  if (!view.application_healthy && !(master.interim && master.priority == 0))
    return unfit("is closing, or has an unhealthy application or a full disk");
  if (!topology.Counts(candidate)) {
    return unavailable("is not a member again yet", IsRejoining(topology, candidate, now));
  }
  if (!view.formed || !view.exact || !view.linked || view.epoch != master.epoch)
    return unavailable("has not caught up with the master", true);
  return {};
}

// Checks that enough members are up to win the election and to promote the successor. A working
// master must not be fenced unless the failover can succeed.
HandoverObstacle CheckGroup(const Topology& topology, MonoTime now) {
  const Configuration& configuration = topology.configuration();
  if (configuration.joint()) return {absl::UnavailableError("the members are being changed"), true};
  Ballot votes(configuration, topology.quorum());
  bool rejoining = false;
  for (const Instance& member : topology.instances()) {
    if (IsUp(member) && topology.Counts(member)) votes.Grant(member.name, member.view->id);
    rejoining |= topology.IsNamed(member) && IsRejoining(topology, member, now);
  }
  if (!votes.won()) {
    return {absl::UnavailableError(absl::StrCat("too few votes are in reach: ", votes.ToString())),
            rejoining};
  }
  const FencePlan plan = PlanFence(configuration, topology.ReachableViews());
  if (plan.rule == PromotionRule::kFenceQuorum) return {};
  return {absl::UnavailableError("too few members have caught up"), true};
}

// Among CacheNodes, prefer the member that has voted for longest, which is the first in the list. The
// master always keeps its vote, so a new node that crashes as master could be the only voter.
ptrdiff_t JuniorityOf(const Topology& topology, const MemberView& view) {
  if (!topology.caches_only()) return 0;
  const auto& members = topology.configuration().members;
  if (!view.caught_up) return std::ssize(members);
  return std::ranges::find(members, view.id, &Member::id) - members.begin();
}

// `junior_by` is the JuniorityOf() `a` minus that of `b`.
bool IsBetterSuccessor(const MemberView& a, const MemberView& b, ptrdiff_t junior_by = 0) {
  return std::tuple(ReluctanceOf(a), a.priority, junior_by, b.position, a.id) <
         std::tuple(ReluctanceOf(b), b.priority, ptrdiff_t{0}, a.position, b.id);
}

Succession ChooseBest(const Topology& topology, const Instance& master, MonoTime now) {
  const Instance* best = nullptr;
  std::string reasons = "no other member can be master";
  absl::StatusCode code = absl::StatusCode::kFailedPrecondition;
  bool transient = false;
  for (const Instance& each : topology.instances()) {
    if (&each == &master || !topology.IsNamed(each)) continue;
    const HandoverObstacle obstacle = CheckCandidate(topology, *master.view, each, now);
    if (obstacle.status.ok()) {
      if (best == nullptr ||
          IsBetterSuccessor(*each.view, *best->view,
                            JuniorityOf(topology, *each.view) - JuniorityOf(topology, *best->view)))
        best = &each;
      continue;
    }
    absl::StrAppend(&reasons, "; ", obstacle.status.message());
    if (absl::IsUnavailable(obstacle.status)) code = obstacle.status.code();
    transient |= obstacle.transient;
  }
  if (best != nullptr) return {best};
  return {nullptr, {absl::Status(code, reasons), transient}};
}

}  // namespace

Succession ChooseSuccessor(const Topology& topology, const Instance& master,
                           const std::string& target, MonoTime now) {
  Succession succession;
  if (target.empty()) {
    succession = ChooseBest(topology, master, now);
  } else if (const Instance* named = topology.Find(target)) {
    succession = {named, CheckCandidate(topology, *master.view, *named, now)};
  } else {
    succession.obstacle = {
        absl::NotFoundError(absl::StrCat("no member has the name '", target, "'"))};
  }
  if (succession.obstacle.status.ok()) succession.obstacle = CheckGroup(topology, now);
  if (!succession.obstacle.status.ok()) succession.successor = nullptr;
  return succession;
}

HandoverObstacle CheckQuorumWithoutSelf(const Topology& topology, MonoTime now) {
  const auto is_quorum = [&](bool with_self, bool with_rejoining) {
    return topology.configuration().IsCommitQuorum([&](const Member& member) {
      const Instance* const instance = topology.Find(member.name);
      if (instance == nullptr) return false;
      if (instance->own) return with_self;
      return (IsUp(*instance) && topology.Counts(*instance) && instance->view->healthy) ||
             (with_rejoining && IsRejoining(topology, *instance, now));
    });
  };
  if (is_quorum(false, false)) return {};
  // The error is transient if rejoining members would complete the quorum, and the group has a
  // quorum now to record their new identities.
  return {absl::UnavailableError("the other members in reach are no quorum"),
          is_quorum(false, true) && is_quorum(true, false)};
}

void PollPeers(Topology& topology, MonoTime now) {
  for (Instance& peer : topology.instances()) {
    if (peer.ping.settled == peer.ping.sent && IsReturning(peer, now) && !topology.IsReader(peer)) {
      peer.ping.due = std::min(peer.ping.due, now + kPollInterval);
    }
  }
}

void PreferSuccessor(const Configuration& configuration, const MemberView& successor,
                     Selection& selection) {
  if (!selection.chosen.has_value()) return;
  const MemberView& chosen = *selection.chosen;
  if (successor.position != chosen.position || successor.lineage != chosen.lineage ||
      !successor.formed || !successor.exact || !successor.healthy ||
      ReluctanceOf(successor) > ReluctanceOf(chosen) ||
      !IsMember(configuration, successor.name, successor.id)) {
    return;
  }
  selection.chosen = successor;
  selection.why =
      absl::StrCat(successor.name, " is the successor, and has the newest data, at position ",
                   ToString(successor.position));
}

bool IsInterim(const Configuration& configuration, const MemberView& chosen,
               const std::vector<MemberView>& promised) {
  if (configuration.size() == 1) return false;
  return chosen.priority == 0 || std::ranges::any_of(promised, [&](const MemberView& other) {
           return ReluctanceOf(other) < ReluctanceOf(chosen);
         });
}

std::string PreferredTo(const Configuration& configuration, const MemberView& chosen,
                        const std::vector<MemberView>& promised) {
  // Name nobody if `chosen` has priority 0 or an unhealthy application. It then hands over to any
  // suitable member anyway.
  if (ReluctanceOf(chosen) != Reluctance::kNone) return {};
  const MemberView* best = nullptr;
  for (const MemberView& other : promised) {
    if (ReluctanceOf(other) == Reluctance::kNone && other.healthy &&
        other.priority < chosen.priority && IsMember(configuration, other.name, other.id) &&
        (best == nullptr || IsBetterSuccessor(other, *best)))
      best = &other;
  }
  return best == nullptr ? "" : best->name;
}

}  // namespace vigil::sentinel
