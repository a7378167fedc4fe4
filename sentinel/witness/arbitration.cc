#include "sentinel/witness/arbitration.h"

#include <algorithm>
#include <utility>

#include "sentinel/protocol/event_names.h"

namespace vigil::sentinel {

using replication::MemberView;
using replication::Role;

void Arbitration::OnPing(const Question& question, MonoTime now) {
  const Ping& ping = std::get<Ping>(question.body);
  if (const auto& by = ping.introduction;
      by && question.to == options_.name && IsOfAnotherGroup(*by))
    Announce(by->address, /*passes_on=*/true, now);
  if (!ping.claimed_by.empty())
    Announce(ping.claimed_by,
             /*passes_on=*/!own().configuration.Names(question.id), now);
  if (!ping.witness_vote || ping.witness_vote->addressee != options_.id) return;
  witness_votes_.Hear(question.id, *ping.witness_vote, now);
  Update(now);
  if (ping.witness_vote->master) LearnMaster(*ping.witness_vote->master);
}

bool Arbitration::IsOfAnotherGroup(const MemberView& node) const {
  // A node is of another group if its lineage (replication ID) differs, or if it has left this
  // group with REPLICAOF NO ONE (a fork). An old fork may have kept the lineage, so a fork is
  // recognized by sharing no member with this group. A node that has continued alone during a
  // partition may share no member either, but it has a different `recovery` epoch. Such a node is
  // no fork, because the two sides reunite by themselves.
  const bool is_fork =
      !topology_.IsOurs(node) && node.configuration.recovery == own().configuration.recovery;
  return own().lineage && node.lineage && (node.lineage != own().lineage || is_fork);
}

bool Arbitration::IsWitnessed() const {
  return witness_votes_.Agree([&](const WitnessVote& each) {
    return each.supported == options_.id || (own().role != Role::kMaster && each.supported &&
                                             own().configuration.Names(each.supported));
  });
}

void Arbitration::Announce(const std::string& by, bool passes_on, MonoTime now) {
  // Rate-limit the +claimed event, which reports that the group at the address `by` counts a node
  // of this group as its own. A new address is announced sooner than a repeated one, because the
  // node at the previous address may have died.
  if (now < claimed_at_ + (by == last_claimer_ ? kClaimPeriod : kClaimPeriod / 10)) return;
  claimed_at_ = now;
  last_claimer_ = by;
  // Forward the address `by` to the other members (in pings) only if this node is the master. A
  // replica that joined this group by mistake must not make the whole group join the other one.
  claimed_by_ = passes_on && own().role == Role::kMaster ? by : "";
  outbox_.Announce(event_names::kClaimed, by);
}

void Arbitration::LearnMaster(const MemberView& master) {
  if (master.id == options_.id || master.commit == 0 || !topology_.IsOurs(master) ||
      topology_.IsRival(master))
    return;
  const Epoch& recovery = own().configuration.recovery;
  const bool outranks = topology_.allows_takeovers() && master.configuration.recovery > recovery;
  if (!outranks && own().lineage && master.configuration.recovery != recovery) return;
  // If this node knows no working master, adopt the member list of the master that the witness
  // names. All the members that this node knew may have been replaced.
  const bool is_news = options_.members_move && topology_.StandingMaster() == nullptr &&
                       !topology_.IsRecorded(master.id);
  if (outranks || is_news) topology_.Adopt(master);
  if (own().role != Role::kMaster || !own().healthy || master.epoch <= own().epoch) return;
  outbox_.Announce(event_names::kConvertToReplica, topology_.Describe(topology_.own()));
  outbox_.AskFor(
      topology_.own(), 0,
      replication::ReplicaOfRequest{master.epoch, master.name, master.address, master.id},
      options_.failover_timeout);
}

bool Arbitration::IsNamedMaster(const Instance& node) const {
  const MemberView* const named = witness_votes_.Master();
  return named != nullptr && named->name == node.name;
}

void Arbitration::NoticeDeath(MonoTime now) {
  const Instance* const last = topology_.Find(topology_.newest_master());
  const bool refuses = last != nullptr && last->detector.refused_twice();
  awaits_down_after_ = refuses && now < last->detector.deadline() && !witness_votes_.watched() &&
                       !options_.initial_master.empty();
  if (!refuses) {
    died_in_reach_.reset();
  } else if (!died_in_reach_.has_value()) {
    died_in_reach_ = now - last->detector.quiet_since() <= 2 * options_.ping_period();
  } else if (IsNamedMaster(*last) && now - last->detector.quiet_since() >
                                         3 * options_.ping_period() + witness_votes_.validity()) {
    // The witnesses still reach the master, so stop treating it as dead. The refused connections
    // must come from a firewall.
    died_in_reach_ = false;
  }
}

// Returns how long the link to the master has been down, or nullopt unless the group prefers
// availability. The time is measured as in Redis, so that the same replicas qualify for promotion:
// a replica that has restarted reports zero, and the first minute (repl-timeout) does not count.
std::optional<absl::Duration> Arbitration::LinkDown(MonoTime now) const {
  constexpr absl::Duration kReplTimeout = absl::Minutes(1);
  if (!topology_.prefers_availability()) return std::nullopt;
  return std::max(absl::ZeroDuration(), now - linked_at_.value_or(now) - kReplTimeout);
}

void Arbitration::Update(MonoTime now) {
  if (own().role == Role::kMaster || (own().linked && own().formed)) linked_at_ = now;
  witness_votes_.Expire(now);
  NoticeDeath(now);
  if (!witness_votes_.watched()) return;
  const MemberView* const named = witness_votes_.Master();
  topology_.SetWitnessedMaster(named ? named->id : NodeId{});

  const Instance* const master = topology_.StandingMaster();
  const Epoch given_up =
      master != nullptr && witness_votes_.GiveUp(master->view->id) ? master->view->epoch : Epoch{};
  if (std::exchange(given_up_, given_up) != given_up) given_up_at_ = now;

  // A master that has restarted empty is pinged too, but its replicas must not get votes. Witnesses
  // that start later would take those votes as a sign that the group has been accepted.
  const auto supports = [&](const WitnessVote& each) { return each.supported == options_.id; };
  if (own().role == Role::kMaster && witness_votes_.Any(supports) &&
      std::exchange(notified_watched_, own().epoch) != own().epoch)
    outbox_.Add(DrainMember{{replication::DrainRequest::Kind::kWatched, own().epoch}});
}

bool Arbitration::Suspects(const Instance& peer, MonoTime now) const {
  return peer.view && peer.view->role == Role::kMaster &&
         now - peer.detector.quiet_since() > 2 * options_.ping_period() &&
         witness_votes_.GiveUp(peer.view->id);
}

// Returns true if a failover must wait until the witnesses agree to replace the master, because
// clients may still be writing to it. There is no wait if this node saw the master's process die,
// unless the witnesses still reach the master. In the available mode a witness must confirm the
// death, because no quorum protects the writes of a master that is only behind a firewall.
bool Arbitration::VetoesFailover() const {
  if (!topology_.prefers_availability() || !witness_votes_.watched()) return awaits_down_after_;
  const Instance* const master = topology_.Find(topology_.newest_master());
  // This node has just started, and knows no master. Veto if it cannot reach the master that the
  // witnesses name, or if a member is unreachable and the witnesses support no node yet.
  if (master == nullptr) {
    const MemberView* const named = witness_votes_.Master();
    const Instance* const peer = named ? topology_.Find(named->name) : nullptr;
    if (peer != nullptr) return peer->sdown;
    const auto is_absent = [&](const Instance& each) {
      return topology_.IsNamed(each) && !each.reachable();
    };
    return std::ranges::any_of(topology_.instances(), is_absent) &&
           witness_votes_.Agree([](const WitnessVote& each) { return !each.supported; });
  }
  const replication::Member* const member = topology_.configuration().Find(master->name);
  if (member == nullptr || !master->sdown) return false;
  const bool may_live =
      topology_.allows_takeovers() ? !witness_votes_.HasExited(member->id) : IsNamedMaster(*master);
  return (!died_in_reach_.value_or(false) || may_live) && !witness_votes_.GiveUp(member->id);
}

bool Arbitration::AwaitsLastMaster() const {
  const Instance* const last = topology_.Find(options_.awaited_master);
  if (last == nullptr) return false;
  const auto is_awaited = [&](const Instance& node) {
    if (!last->own) return &node == last;
    // A voter that has returned empty knows nothing of a successor.
    return !node.own && topology_.IsNamed(node) && (!node.reachable() || topology_.Counts(node));
  };
  const auto has_returned = [&](const Instance& node) {
    return is_awaited(node) && node.reachable();
  };
  if (std::ranges::none_of(topology_.instances(), is_awaited) ||
      std::ranges::any_of(topology_.instances(), has_returned))
    return false;
  // Wait only after a stop of all nodes. A node that has kept running names the newest master, and
  // that master's absence is then an ordinary failure.
  if (!topology_.newest_master().empty()) return false;
  const auto knows_later_master = [&](const Instance& node) {
    return node.reachable() && topology_.Counts(node) && node.view->history_epoch > own().promise;
  };
  return std::ranges::none_of(topology_.instances(), knows_later_master) &&
         !witness_votes_.Any([](const WitnessVote& each) { return bool{each.ousted}; });
}

std::optional<HandoverRequest> Arbitration::Handover(MonoTime now) const {
  const Instance* const master = given_up_ ? topology_.StandingMaster() : nullptr;
  if (master == nullptr) return std::nullopt;
  // Request the handover only after the witnesses have opposed this master for longer than a vote
  // is valid. Older votes may come from before they heard of this master. An operator's request is
  // followed at once.
  const bool due =
      now - given_up_at_ > witness_votes_.validity() || witness_votes_.Oust(master->view->id);
  const auto names_this_node = [&](const WitnessVote& each) {
    return each.supported == options_.id;
  };
  if (!due || !witness_votes_.Any(names_this_node)) return std::nullopt;
  return HandoverRequest{given_up_, options_.name};
}

}  // namespace vigil::sentinel
