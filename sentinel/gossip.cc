#include "sentinel/gossip.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "sentinel/detection/quiet.h"
#include "sentinel/protocol/event_names.h"

namespace vigil::sentinel {

using replication::MemberView;
using replication::Role;

void Gossip::SendPings(const Opinion& opinion, const std::optional<HandoverRequest>& handover,
                       const std::string& claimed_by, MonoTime now) {
  if (std::exchange(last_sent_, opinion) != opinion) OnNewOpinion(now);
  const std::string address = options_.members_move ? options_.address : "";
  const Epoch awaited = topology_.AwaitedEpoch();
  GiveTurns(now);
  for (Instance& peer : topology_.instances()) {
    if (peer.own) continue;
    const Instance* const voucher = VoucherFor(peer);
    // If this node has something to report, it pings in every period instead of round-robin.
    const bool watched = (topology_.Watches(peer) && voucher == nullptr) || !claimed_by.empty() ||
                         ((handover || awaited) && topology_.IsNamed(peer));
    const bool owes_answer =
        !peer.sdown && peer.ping.sent > 0 && peer.detector.quiet_since() <= peer.ping.sent_at;
    if (!watched && !owes_answer && !peer.sdown)
      peer.detector.ExtendDeadline(voucher ? voucher->detector.quiet_since() : now);
    const bool failed = owes_answer && (voucher || peer.ping.settled >= peer.ping.sent);
    const bool repeats = (watched || failed) && now >= peer.ping.sent_at + options_.ping_period();
    if (now < peer.ping.due && !repeats) continue;
    peer.ping.due = watched ? now + options_.ping_period() : MonoTime::InfiniteFuture();
    peer.ping.sent_at = now;
    peer.ping.sent = topology_.NextPing();
    outbox_.AskFor(peer, peer.ping.sent,
                   Ping{.epoch = election_.voter().epoch(),
                        .opinion = opinion,
                        .introduction = topology_.IntroductionFor(peer, recovers_),
                        .awaited = awaited,
                        .handover = handover,
                        .reported = last_failover_.report.epoch,
                        .founders = topology_.founders(),
                        .address = address,
                        .claimed_by = claimed_by,
                        .quiet = quiet_},
                   options_.ping_timeout());
  }
  discovery_.SendProbes({.epoch = election_.voter().epoch(),
                         .opinion = opinion,
                         .introduction = topology_.IntroductionForProbes(),
                         .address = address},
                        now);
}

const Instance* Gossip::VoucherFor(const Instance& peer) const {
  if (!quiet_ || !peer.quiet || !IsSteadyReplica(peer, topology_)) return nullptr;
  const Instance* const master = topology_.Find(topology_.newest_master());
  return master == nullptr || master->own ? nullptr : master;
}

// Called when this sentinel's opinion of the master has changed. A member sends the new opinion to
// the other members at once. A node without a vote only pings the master, because nobody counts its
// opinion.
void Gossip::OnNewOpinion(MonoTime now) {
  if (!topology_.only_follows()) return topology_.PingNow(now);
  if (Instance* master = topology_.Find(last_sent_.master)) Refresh(*master);
}

// Schedules a ping to the read replica (or member) that was pinged least recently.
void Gossip::GiveTurn(bool to_reader) {
  Instance* next = nullptr;
  for (Instance& peer : topology_.instances()) {
    if (peer.own || topology_.IsReader(peer) != to_reader) continue;
    if (topology_.Watches(peer) && VoucherFor(peer) == nullptr) continue;
    if (next == nullptr || peer.ping.sent < next->ping.sent) next = &peer;
  }
  if (next != nullptr) Refresh(*next);
}

void Gossip::GiveTurns(MonoTime now) {
  const bool is_healthy = streaming_ || quiet_;
  if (now >= member_turn_ + (is_healthy ? options_.turn_period() : options_.ping_period())) {
    member_turn_ = now;
    GiveTurn(/*to_reader=*/false);
  }
  // Read replicas ping each other less often. Such a ping only keeps the status current, and may
  // need a new connection.
  if (now >= reader_turn_ + (topology_.only_follows() ? 4 : 1) * options_.turn_period()) {
    reader_turn_ = now;
    GiveTurn(/*to_reader=*/true);
  }
}

void Gossip::Refresh(Instance& peer) const {
  peer.ping.due = std::min(peer.ping.due, peer.ping.sent_at + options_.ping_period());
}

void Gossip::OnPing(const Question& question, MonoTime now) {
  discovery_.OnPing(question);
  const auto& ping = std::get<Ping>(question.body);
  // Ignore the ping of a rival, a node that comes from an unclean election which this node rejects.
  // The exceptions are a rival that has yielded and waits to rejoin, and one that has since taken
  // over. Its ping may be the only way for this group to learn of either.
  const bool has_taken_over = ping.introduction && topology_.HasNewerTakeover(*ping.introduction);
  if (topology_.IsRival(question.leap) && !ping.awaited && !has_taken_over) {
    // Nobody pings a rival that the group has removed, so only its own ping shows its epoch.
    if (ping.introduction && topology_.IsRival(*ping.introduction))
      OutbidRival(*ping.introduction, now);
    return;
  }
  // Adopt the caller's member list only if it concerns this node. Otherwise a group that was
  // restored from a backup might follow the original group, if that is still running.
  if (ping.introduction && topology_.IsMeantBy(*ping.introduction))
    topology_.Adopt(*ping.introduction);
  topology_.AdoptFounders(ping.founders);
  if (ping.awaited && !IsMember(topology_.configuration(), question.from, question.id)) {
    topology_.RecordJoinerPromise(ping.awaited, now);
    election_.Saw(ping.awaited.number);
  }
  // A node that is not monitored gets an answer, but its opinion is ignored. It may be joining the
  // group. Or it was removed while it was away, and only this answer tells it so.
  if (Instance* peer = topology_.Find(question.from); peer != nullptr) {
    if (IsMember(topology_.configuration(), peer->name, question.id))
      LearnOpinion(*peer, ping.epoch, ping.opinion, now);
    peer->ping.opinion_outdated = peer->ping.sent;
    peer->quiet = ping.quiet;
    // Count only pings that address this node by name, and not probes of a seed address.
    if (!question.to.empty()) peer->ping.received_at = now;
    if (peer->sdown) peer->ping.returning_until = now + options_.down_after;
    PingBack(*peer, now);
  }
}

// A rival follows only a master of a higher epoch than its own, so the group must elect one.
void Gossip::OutbidRival(const MemberView& rival, MonoTime now) {
  if (!topology_.IsOurs(rival) || rival.configuration.recovery > topology_.configuration().recovery)
    return;
  topology_.RecordJoinerPromise(rival.promise, now);
  election_.Saw(rival.promise.number);
}

void Gossip::PingBack(Instance& peer, MonoTime now) {
  PingLog& log = peer.ping;
  if (topology_.IsReader(peer) && !topology_.only_follows()) {
    // Ping the read replica back, so that members soon learn of its restart or its new labels. The
    // round-robin pings are then left for read replicas that have stopped pinging.
    log.due = std::min(log.due, log.sent_at + options_.turn_period());
  } else if ((peer.sdown || !peer.detector.heard()) && now >= log.ping_back_at &&
             (streaming_ || !topology_.IsReader(peer))) {
    // The peer is back, or new, so ping it now instead of at the next period. Do so at most once a
    // period. Without that limit, two nodes whose answers arrive late would keep triggering each
    // other's pings.
    log.due = now;
    log.ping_back_at = now + options_.ping_period();
  }
}

void Gossip::LearnOpinion(Instance& instance, uint64_t epoch, const Opinion& opinion,
                          MonoTime now) {
  const bool news = instance.opinion != opinion;
  instance.opinion = opinion;
  instance.opinion_at = now;
  topology_.Learn(opinion);
  election_.Saw(std::max(epoch, opinion.epoch.number));
  // If the peer has just begun to see the master down, ping the master at once. Do so only when the
  // peer's opinion changes, and not if the peer is the former master itself. Without these
  // conditions each answer would trigger another ping, until there is a new master.
  Instance* master = topology_.Find(topology_.newest_master());
  if (news && opinion.master_down && master != nullptr && !master->sdown && master != &instance) {
    master->ping.due = std::min(master->ping.due, now);
  }
}

void Gossip::OnPong(const Answered& answered, MonoTime now) {
  const Pong& pong = std::get<Pong>(answered.answer);
  if (Discovery::IsProbe(answered.from)) return discovery_.OnAnswer(answered.from, pong.view, now);
  Instance* const peer = topology_.Find(answered.from);
  if (peer == nullptr) return;
  PingLog& log = peer->ping;
  log.settled = std::max(log.settled, answered.round);
  if (pong.view.name != peer->name) return;  // Another node now has the peer's address.
  peer->detector.Answered(now);
  log.returning_until = now;
  peer->refusal.clear();
  peer->down_reason.clear();
  if (answered.round > log.opinion_outdated && !topology_.IsRival(pong.view.leap) &&
      IsMember(topology_.configuration(), peer->name, pong.view.id)) {
    LearnOpinion(*peer, pong.epoch, pong.opinion, now);
  }
  const bool newest = answered.round > std::max(log.answered, log.outdated);
  log.answered = std::max(log.answered, answered.round);
  if (newest) LearnView(*peer, pong.view, now);
  if (answered.round == log.answered) {
    peer->profile = pong.profile;
    peer->doubts = pong.doubts;
  }
  // Accept a failover report only from a member of this group, because the epoch numbers of
  // different groups cannot be compared.
  if (pong.failover && topology_.Counts(*peer) && topology_.IsOurs(pong.view))
    LearnFailover(*pong.failover, now);
}

void Gossip::LearnFailover(PastFailover failover, MonoTime now) {
  if (failover.report.epoch <= last_failover_.report.epoch) return;
  last_failover_ = std::move(failover);
  last_failover_at_ = now;
}

std::optional<PastFailover> Gossip::FailoverAfter(uint64_t known, MonoTime now) const {
  if (last_failover_.report.epoch <= known) return std::nullopt;
  return PastFailover{last_failover_.report, last_failover_.age + (now - last_failover_at_)};
}

// Returns a remark for a message if the peer has another lineage (replication ID), or else "".
std::string Gossip::OtherLineage(const Instance& peer) const {
  const Lineage own = topology_.own().view->lineage;
  if (!peer.view || !own || !peer.view->lineage || peer.view->lineage == own) return {};
  return absl::StrCat("; it holds data of another lineage (", vigil::ToString(peer.view->lineage),
                      ", here ", vigil::ToString(own), ")");
}

std::string Gossip::RefusalOf(const Instance& peer) const {
  if (!peer.refusal.empty() || !peer.view || topology_.Counts(peer)) return peer.refusal;
  if (peer.rival) {
    return absl::StrCat("this node does not count ", peer.address,
                        " until it has dropped the writes of an unclean election or a takeover "
                        "that it made while it was cut off");
  }
  if (peer.view->old_copy) {
    return absl::StrCat("this node does not count ", peer.address, ": its data_dir is an old copy");
  }
  if (topology_.configuration().IsReader(peer.view->id)) return {};
  return absl::StrCat("this node does not count ", peer.address, ": the group knows '", peer.name,
                      "' under another identity", OtherLineage(peer));
}

void Gossip::LearnView(Instance& instance, const MemberView& view, MonoTime now) {
  // The stream from the master has broken, so it may have died: ask it now.
  if (instance.own && instance.view && instance.view->linked && !view.linked) {
    if (Instance* master = topology_.Find(instance.view->master))
      master->ping.due = std::min(master->ping.due, now);
  }
  const Topology::News news = topology_.Learn(instance, view, now);
  if (news.identity_lost && view.old_copy) {
    outbox_.Announce(event_names::kIdentityLost,
                     absl::StrCat(instance.name,
                                  " has an old copy of its data_dir, and counts for nothing until "
                                  "it has a new identity"));
  } else if (news.identity_lost) {
    outbox_.Announce(
        event_names::kIdentityLost,
        absl::StrCat(instance.name, " answers as ", vigil::ToString(view.id),
                     ", which the group's configuration does not name", OtherLineage(instance)));
  }
  if (instance.rival) OutbidRival(view, now);
  if (!topology_.Counts(instance)) return;
  election_.Saw(std::max(view.promise.number, view.epoch.number));
  if (news.rebooted) {
    outbox_.Announce(event_names::kReboot, topology_.Describe(instance));
  }
  if (news.role_changed) {
    outbox_.Announce(event_names::kRoleChange,
                     absl::StrCat(topology_.Describe(instance), " new reported role is ",
                                  view.role == Role::kMaster ? "master" : "replica"));
  }
}

void Gossip::OnPingFailed(const AskFailed& failed, MonoTime now) {
  if (Discovery::IsProbe(failed.to)) return discovery_.OnFailure(failed);
  Instance* instance = topology_.Find(failed.to);
  if (instance == nullptr) return;
  const bool newest = failed.round > instance->ping.settled;
  instance->ping.settled = std::max(instance->ping.settled, failed.round);
  if (newest) {
    instance->down_reason = failed.why;
    LearnRefusal(*instance, failed);
  }
  if (failed.failure != Failure::kRefused) return instance->detector.Failed();
  instance->detector.Refused(failed.round, instance->ping.sent);
  if (options_.fast_fail && instance->detector.refused_once()) {
    instance->ping.due = std::min(instance->ping.due, now + options_.refusal_retry());
  }
}

// Records why a peer rejects this node. Any other failure clears the reason: it is then unknown
// whether the peer still rejects this node.
void Gossip::LearnRefusal(Instance& instance, const AskFailed& failed) {
  if (failed.failure != Failure::kRejected) return instance.refusal.clear();
  // Go back to the peer's announced address. If it was dialled at a seed address, another node may
  // answer there by now.
  instance.route.clear();
  if (instance.refusal == failed.why) return;
  instance.refusal = failed.why;
  instance.refusal_reason = failed.reason;
  outbox_.Announce(event_names::kPeerRefused,
                   absl::StrCat(topology_.Describe(instance), " ", instance.refusal));
}

}  // namespace vigil::sentinel
