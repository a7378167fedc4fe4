#include "sentinel/sentinel.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "sentinel/detection/quiet.h"
#include "sentinel/detection/readiness.h"
#include "sentinel/protocol/event_names.h"
#include "sentinel/unavailability.h"

namespace vigil::sentinel {

using replication::Configuration;
using replication::MemberView;
using replication::ReplicaOfRequest;
using replication::Role;

namespace {

// The view that an answer carries; nullptr for a vote.
const MemberView* ViewIn(const Answer& answer) {
  return std::visit(
      [](const auto& reply) -> const MemberView* {
        if constexpr (requires { reply.view; }) return &reply.view;
        return nullptr;
      },
      answer);
}

// Returns the epoch of the newest unclean election (one without a regular quorum) in the history of
// any node that this sentinel may promote. Each request carries this epoch. Members that kept a
// quorum without that election then refuse the request, which protects their writes. The local
// member's history is not enough, because it may lag behind the node that gets promoted.
Epoch NewestLeapOf(const Topology& topology) {
  Epoch newest = topology.own().view->leap;
  for (const Instance& node : topology.instances()) {
    if (node.reachable() && topology.IsNamed(node)) newest = std::max(newest, node.view->leap);
  }
  return newest;
}

}  // namespace

Sentinel::Sentinel(const Options& options, const PersistentState& state, MonoTime now)
    : options_(options),
      topology_(options, now),
      election_(options_, state, topology_, outbox_, now),
      repoint_due_(now),
      wake_(now) {}

std::vector<Action> Sentinel::Step(const Event& event, const MemberView& own, MonoTime now) {
  NoticeStall(now);
  gossip_.LearnView(topology_.own(), own, now);
  outbox_.SetLeap(NewestLeapOf(topology_));
  if (own.old_copy) {
    election_.Retire("its data_dir is an old copy");
    failover_.Cancel();
  }
  // Do not remove instances during a failover, which looks up the members that it has asked.
  if (!failover_.running()) topology_.FollowConfiguration(now);
  std::visit([&](const auto& happened) { Handle(happened, now); }, event);
  Evaluate(now);
  Act(now);
  gossip_.SendPings(health_.opinion(topology_),
                    calls_.request() ? calls_.request() : arbitration_.Handover(now),
                    arbitration_.ClaimedBy(now), now);
  wake_ = NextWake(now);
  tilt_.Arm(wake_);
  return outbox_.Take();
}

std::optional<Options> Sentinel::OptionsIfDetached(const MemberView& own) const {
  if (own.id == options_.id || !own.configuration.Names(own.id)) return std::nullopt;
  Options next = options_;
  next.id = own.id;
  next.members = own.configuration.members;
  return next;
}

// --- Monitor.

void Sentinel::NoticeStall(MonoTime now) {
  const absl::Duration stall = tilt_.Stall(now);
  if (stall == absl::ZeroDuration()) return;
  for (Instance& instance : topology_.instances()) {
    if (!instance.sdown) instance.detector.Restart(now);
  }
  election_.RestartTimeouts(now);
  failover_.RestartTimeouts(now);
  topology_.PingNow(now);
  if (!tilt_.active()) {
    outbox_.Announce(event_names::kTilt,
                     absl::StrCat("stood still for ", absl::FormatDuration(stall)));
  }
  tilt_.Begin(topology_.newest_ping(), now);
}

void Sentinel::Handle(const OptionsChanged& changed, MonoTime now) {
  // Keep the identity and the members. The new options may date from before this node left its
  // group with REPLICAOF NO ONE, which changes both.
  const Options before = std::exchange(options_, changed.options);
  options_.id = before.id;
  options_.members = before.members;
  topology_.SetOptions(options_, now);
  health_.SetOptions(options_);
  election_.OnOptionsChanged();
}

void Sentinel::Handle(const QuestionAsked& asked, MonoTime now) {
  if (absl::Status allowed = filter_.Check(asked.question); !allowed.ok())
    return outbox_.Add(SendReply{asked.token, std::move(allowed)});
  switch (TopicOf(asked.question.body)) {
    case Topic::kPing:
      return AnswerPing(asked, now);
    case Topic::kVote:
      return election_.Vote(asked, situation(), now);
    case Topic::kFence:
    case Topic::kPromote:
    case Topic::kReplicaOf:
      return outbox_.Add(PassToMember{asked.token, asked.question});
  }
}

void Sentinel::AnswerPing(const QuestionAsked& asked, MonoTime now) {
  const Question& question = asked.question;
  const Ping& ping = std::get<Ping>(question.body);
  const bool doubts = filter_.Doubts(question);
  if (doubts) {
    // The caller has a member's identity but a new address. Either the member has moved, or its
    // data_dir was copied. Ping the member's known address to find out.
    gossip_.Refresh(*topology_.Find(question.from));
  } else {
    gossip_.OnPing(question, now);
    // Anybody may ping, but only the nodes of the group may request a handover.
    if (ping.handover && topology_.configuration().Names(question.id))
      handover_.Request(*ping.handover, "asked by " + question.from, now);
    arbitration_.OnPing(question, now);
    // Learn the witness's epoch, so that a later takeover gets a higher epoch than an earlier one.
    if (ping.witness_vote && ping.witness_vote->addressee == options_.id) election_.Saw(ping.epoch);
  }
  outbox_.Add(SendReply{asked.token, Answer(Pong{*topology_.own().view, election_.voter().epoch(),
                                                 health_.opinion(topology_), options_.profile,
                                                 gossip_.FailoverAfter(ping.reported, now),
                                                 arbitration_.LinkDown(now), doubts})});
}

void Sentinel::Handle(const Answered& answered, MonoTime now) {
  if (TopicOf(answered.answer) == Topic::kPing) return gossip_.OnPong(answered, now);
  Instance* instance = topology_.Find(answered.from);
  if (instance == nullptr) return;
  if (const MemberView* view = ViewIn(answered.answer); view != nullptr) {
    instance->ping.outdated = instance->ping.sent;
    if (!instance->own) gossip_.LearnView(*instance, *view, now);
  }
  if (const auto* vote = std::get_if<VoteReply>(&answered.answer)) {
    // A vote counts as a heartbeat, because saving it may have delayed the voter's pongs.
    if (instance->view.has_value() && vote->voter == instance->view->id)
      instance->detector.Answered(now);
    election_.OnReply(answered);
  } else {
    failover_.OnReply(answered, now);
  }
}

void Sentinel::Handle(const AskFailed& failed, MonoTime now) {
  if (failed.topic == Topic::kPing) return gossip_.OnPingFailed(failed, now);
  if (topology_.Find(failed.to) == nullptr) return;
  if (failed.topic == Topic::kVote) return election_.OnFailure(failed);
  failover_.OnFailure(failed);
}

void Sentinel::Handle(const SaveFailed& failed, MonoTime) {
  election_.Retire(failed.why);
  failover_.Cancel();
  outbox_.Announce(event_names::kStateNotSaved,
                   absl::StrCat(options_.name, " votes no more: ", failed.why));
}

void Sentinel::Evaluate(MonoTime now) {
  if (tilt_.TryEnd(topology_, now)) {
    outbox_.Announce(event_names::kTiltEnd, "heard from the peers again");
  }
  arbitration_.Update(now);
  EvaluatePeers(now);
  EvaluateMaster(now);
  quorum_loss_.Update(now);
  const UncleanPlan* const plan = quorum_loss_.plan();
  gossip_.set_recovers(plan != nullptr && plan->consent == Consent::kOperator);
  takeover_.Update(quorum_loss_.lost(), now, arbitration_.AwaitsLastMaster());
  EvaluateStream(now);
  if (ReachesQuorum(topology_)) {
    no_quorum_since_.reset();
  } else if (!no_quorum_since_) {
    no_quorum_since_ = now;
  }
  established_ = established_ || IsEstablished(topology_, now) ||
                 (options_.members_move && IsCaughtUpSpare(topology_, options_.max_voters));
  // A member that has just started needs the pings of all others (readiness.h).
  gossip_.set_quiet(established_ && !tilt_.active() && !handover_.running() &&
                    IsQuiet(topology_, options_, now));
}

// A node without a vote treats its replication stream as the master's heartbeat, and pings less
// often. It does so only while the group seems healthy. In a group that has a problem it pings at
// the full rate, so that it soon notices when the problem is over.
void Sentinel::EvaluateStream(MonoTime now) {
  const MemberView& own = *topology_.own().view;
  const Instance* const master = topology_.StandingMaster();
  const bool streaming = topology_.only_follows() && own.linked && !own.observer &&
                         own.epoch == topology_.newest_epoch() && master != nullptr &&
                         master->view->epoch == own.epoch && master->view->commit > 0 &&
                         master->down_reason.empty() && UnavailableReason().empty();
  gossip_.set_streaming(streaming);
  if (streaming) topology_.Find(master->name)->detector.Answered(now);
}

void Sentinel::EvaluatePeers(MonoTime now) {
  for (Instance& instance : topology_.instances()) {
    if (instance.own) continue;
    const bool down = instance.detector.Down(now) || arbitration_.Suspects(instance, now);
    // An answer ends a suspicion at once. Only a new suspicion has to wait for the end of TILT.
    if (down == instance.sdown || (down && tilt_.active())) continue;
    instance.sdown = down;
    if (!down) {
      outbox_.Announce(event_names::kSdownEnd, topology_.Describe(instance));
      continue;
    }
    if (instance.down_reason.empty()) {
      instance.down_reason =
          absl::StrCat("no answer for ", absl::FormatDuration(options_.down_after));
    }
    const bool never_reached = !instance.detector.heard() && !options_.join.empty();
    outbox_.Announce(event_names::kSdown,
                     absl::StrCat(topology_.Describe(instance), " (", instance.down_reason,
                                  never_reached ? "; it announces this address itself)" : ")"));
  }
}

void Sentinel::EvaluateMaster(MonoTime now) {
  const bool was_odown = health_.odown();
  const bool was_waiting = health_.awaits_return();
  const Instance* const last = topology_.Find(topology_.newest_master());
  health_.Update(
      topology_, !tilt_.active(), now,
      last != nullptr && last->view && arbitration_.witness_votes().Oust(last->view->id));
  if (health_.awaits_return() && !was_waiting) {
    // Ping the peers now, because one of them may have the dead master's last records.
    topology_.PingNow(now);
    outbox_.Announce(event_names::kWaitMaster,
                     topology_.Describe(*last) + " has records that this node lacks");
  }
  if (health_.odown() != was_odown) {
    const std::string master = topology_.DescribeMaster();
    if (health_.odown()) {
      outbox_.Announce(event_names::kOdown,
                       absl::StrCat(master, " #quorum ", health_.agreeing(), "/",
                                    topology_.quorum(), " ", health_.why()));
    } else {
      outbox_.Announce(event_names::kOdownEnd, master);
    }
  }
  const Instance* master = topology_.StandingMaster();
  if (master != nullptr && master->view->epoch > announced_epoch_) {
    announced_epoch_ = master->view->epoch;
    if (master->name != announced_master_) {
      std::string before =
          announced_master_.empty() ? topology_.previous_master() : announced_master_;
      if (before == master->name) before.clear();  // The same node was promoted again.
      outbox_.Announce(event_names::kSwitchMaster,
                       absl::StrCat(options_.group, " ", topology_.HostAndPort(before), " ",
                                    topology_.HostAndPort(master->name)));
      announced_master_ = master->name;
    }
    if (!master->view->possible_loss.empty()) {
      possible_loss_ =
          absl::StrCat("epoch ", announced_epoch_.number, ": ", master->view->possible_loss);
      outbox_.Announce(event_names::kPossibleLoss, possible_loss_);
    }
    Instance& promoted = *topology_.Find(master->name);
    if (!promoted.own) promoted.detector.Restart(now);
  }
}

// --- Act.

Election::Situation Sentinel::situation() const {
  // If a promotion without a quorum is due, treat the master as down even if it answers, because it
  // cannot commit.
  const UncleanPlan* unclean = takeover_.plan();
  if (unclean == nullptr && !health_.awaits_return()) unclean = quorum_loss_.plan();
  const bool is_ordered =
      takeover_.plan() != nullptr || (unclean != nullptr && unclean->consent == Consent::kOperator);
  if (arbitration_.AwaitsLastMaster() && !is_ordered)
    return {.trusted = !tilt_.active(), .leads = failover_.running()};
  return {.master_down = health_.down() || unclean != nullptr,
          .odown = (health_.odown() && !arbitration_.VetoesFailover()) || unclean != nullptr,
          .trusted = !tilt_.active(),
          .leads = failover_.running(),
          .unclean = unclean};
}

void Sentinel::Act(MonoTime now) {
  election_.Advance(situation(), now);
  handover_.Advance(now);
  std::optional<Election::Win> win = election_.TakeWin();
  if (win.has_value() && win->unclean.has_value()) {
    failover_.BeginUnclean(win->epoch, *std::move(win->unclean), win->votes, now);
  } else if (win.has_value()) {
    const std::string& master = topology_.newest_master();
    failover_.Begin(win->epoch, win->fresh_from,
                    absl::StrCat("master ", master.empty() ? "-" : master, " down (", health_.why(),
                                 "), seen by ", health_.agreeing(), " of ", topology_.size(),
                                 ", votes ", win->votes),
                    now);
  }
  failover_.Advance(now);
  if (failover_.TakeOutcome() == Failover::Outcome::kAborted) {
    election_.FailoverAborted(now);
  }
  if (std::optional<FailoverReport> report = failover_.TakeReport(now))
    gossip_.LearnFailover({*std::move(report)}, now);
  calls_.Advance(now);
  RepointOwnMember(now);
}

// Returns the request that names the master which the local member should follow, or nullopt.
std::optional<ReplicaOfRequest> Sentinel::DueMaster(MonoTime now) {
  if (gossip_.discovery().IsChained()) return gossip_.discovery().ThroughUpstream();
  if (const Instance* master = topology_.StandingMaster()) {
    if (master->own) return std::nullopt;
    const MemberView& view = *master->view;
    return ReplicaOfRequest{.epoch = view.epoch,
                            .master_name = master->name,
                            .master_address = master->route.empty() ? view.address : master->route,
                            .master_id = view.id,
                            .observer = master->doubts};
  }
  // No master is reachable. A node without a vote then looks for a replica to replicate through (a
  // relay), because its site may have no route to the master.
  const MemberView& own = *topology_.own().view;
  if (own.linked || own.role == Role::kMaster || options_.join.empty() ||
      topology_.configuration().Find(own.name) != nullptr)
    return std::nullopt;
  for (Instance& relay : topology_.instances()) {
    if (relay.own || !relay.reachable() || !relay.view->linked) continue;
    const Instance* const master = topology_.Find(relay.view->master);
    // Use a relay only if the master has been unreachable for a while, and has not just died.
    if (master == nullptr || master->down_reason.empty() ||
        (master->view && now < master->detector.deadline()))
      continue;
    // The relay's view is old, and it may have lost its own stream since. Ping it first.
    if (!topology_.Watches(relay) && now - relay.heard_at > options_.ping_period()) {
      gossip_.Refresh(relay);
      break;
    }
    return ReplicaOfRequest{.epoch = relay.view->epoch,
                            .master_name = master->name,
                            .master_address = master->address,
                            .master_id = {},
                            .observer = true,
                            .relay = relay.dialled()};
  }
  return std::nullopt;
}

// Makes the local member follow the current master, if it does not already. Every sentinel does
// this for its own member. This is how a master that returns, and a member that missed the leader's
// ReplicaOf, find the current master.
void Sentinel::RepointOwnMember(MonoTime now) {
  if (const Instance* expelling = topology_.ExpellingMaster())
    return RetireOwnMember(*expelling, now);
  const std::optional<ReplicaOfRequest> due = DueMaster(now);
  if (!due) return misdirected_since_.reset();
  const MemberView& own = *topology_.own().view;
  // Check whether the member already follows as it should. A regular replica of this master is left
  // alone even if `due` would make it an observer, which counts towards no quorum.
  const bool follows = own.role == Role::kReplica && own.epoch == due->epoch &&
                       own.master == due->master_name &&
                       own.master_address == due->master_address && own.relay == due->relay &&
                       (!own.observer || due->observer);
  // Send no ReplicaOf to an expelled member or to a replica whose storage has failed, since both
  // would refuse it. A master whose disk hangs still gets it, because it must step down.
  const bool refuses = own.expelled || (own.role == Role::kReplica && !own.healthy);
  if (follows || refuses || due->epoch < own.promise) return misdirected_since_.reset();
  if (!misdirected_since_.has_value()) misdirected_since_ = now;
  // If the replica was fenced for this epoch and has not followed its master yet, the leader's
  // ReplicaOf is probably in flight, so wait briefly. (A replica that was killed in a full sync
  // looks the same, and waits in vain.)
  const bool expects =
      own.role == Role::kReplica && own.promise == due->epoch && own.history_epoch < due->epoch;
  const absl::Duration grace = expects ? options_.ping_period() : absl::ZeroDuration();
  if (now < std::max(repoint_due_, *misdirected_since_ + grace)) return;
  repoint_due_ = now + (own.healthy ? options_.ping_period() : options_.failover_timeout);
  outbox_.Announce(
      own.role == Role::kMaster ? event_names::kConvertToReplica : event_names::kFixReplicaConfig,
      topology_.Describe(topology_.own()));
  outbox_.AskFor(topology_.own(), 0, *due, options_.failover_timeout);
}

// Expels the local member, which a forced recovery has left out. That is permanent, so it is done
// only once `master` has committed the recovery.
void Sentinel::RetireOwnMember(const Instance& master, MonoTime now) {
  if (topology_.own().view->expelled || master.view->commit == 0 || now < repoint_due_) {
    return;
  }
  repoint_due_ = now + options_.failover_timeout;
  outbox_.Announce(event_names::kExpelled,
                   absl::StrCat(options_.name, " was left out of a forced recovery; the master is ",
                                master.name));
  outbox_.AskFor(topology_.own(), 0, ReplicaOfRequest{.expelled = true}, options_.failover_timeout);
}

MonoTime Sentinel::NextWake(MonoTime now) const {
  // Wake at least every ping period: a late wake-up is how a stall is noticed.
  MonoTime next = now + options_.ping_period();
  next = std::min({next, tilt_.deadline(), health_.deadline(), election_.deadline(),
                   failover_.deadline(), handover_.deadline(), calls_.deadline(),
                   quorum_loss_.deadline()});
  for (const Instance& peer : topology_.instances()) {
    if (peer.own) continue;
    next = std::min(next, peer.ping.due);
    if (!peer.sdown) next = std::min(next, peer.detector.deadline());
  }
  return std::max(next, now);
}

std::string Sentinel::UnavailableReason() const {
  const Configuration& members = topology_.configuration();
  if (topology_.seeking()) {
    return absl::StrCat("none of the nodes to join has told this node who the members are",
                        gossip_.discovery().failure().empty() ? "" : ": ",
                        gossip_.discovery().failure());
  }
  const std::optional<MemberView>& own = topology_.own().view;
  if (own.has_value() && own->old_copy) return replication::OldCopyAdvice(own->expelled);
  if (topology_.AwaitsClaim() && members.version == 0) {
    return topology_.WasClaimed()
               ? "this node had begun to copy the data of a group, and waits for that group to "
                 "call again. Open it with join"
               : "this node has no data, and waits for a moment in case its group exists already";
  }
  if (topology_.in_doubt())
    return "this node has no vote until its former address is down, because it may be a copy";
  if (!topology_.joins() && !IsMember(members, options_.name, options_.id)) {
    return absl::StrCat(quorum_loss_.WaitsFor(), "the group knows '", options_.name,
                        "' under another identity: this node has lost its identity, so its vote "
                        "does not count until a quorum has recorded the new one",
                        kRecoveryHint);
  }
  if (arbitration_.VetoesFailover() && !quorum_loss_.lost())
    return "this node has lost the master, but the witnesses have not agreed to replace it";
  const std::string reason = UnavailableReasonOfGroup(topology_, health_);
  // CacheNodes wait for nobody, and start over by themselves.
  if (options_.caches_only) return std::string(absl::StripSuffix(reason, kRecoveryHint));
  return quorum_loss_.WaitsFor() + reason;
}

Voters Sentinel::voters() const {
  return {.are_all_known = topology_.KnowsAllVoters(),
          .one_lacks_disk = topology_.AVoterLacksDisk(),
          .one_has_disk = topology_.AVoterHasDisk()};
}

Status Sentinel::status(MonoTime now) const {
  Status status{.failover = std::string(ToString(failover_.state())),
                .master = topology_.newest_master(),
                .epoch = election_.voter().epoch(),
                .master_down = health_.down(),
                .odown = health_.odown(),
                .tilt = tilt_.active(),
                .possible_loss = possible_loss_,
                .recovery = quorum_loss_.PlanRecovery(),
                .recovered = quorum_loss_.Recovered(),
                .peers = {},
                .unavailable_reason = UnavailableReason(),
                .no_quorum_since = no_quorum_since_,
                .failover_time = options_.failover_time(),
                .last_failover = gossip_.FailoverAfter(0, now),
                .candidates = CandidatesIn(topology_),
                .witnessed = arbitration_.IsWitnessed(),
                .witnesses = arbitration_.witness_votes().size(),
                .witness_quorum = arbitration_.witness_votes().quorum(),
                .established = established_,
                .watched = gossip_.discovery().is_watched(),
                .voters = voters()};
  if (election_.active()) status.failover = "wait_start";
  if (handover_.draining()) status.failover = "wait_drain";
  for (const Instance& peer : topology_.instances()) {
    if (peer.own) continue;
    status.peers.push_back({{peer.name, peer.address, peer.sdown, now - peer.detector.quiet_since(),
                             gossip_.RefusalOf(peer), peer.sdown ? peer.down_reason : "",
                             peer.refusal.empty() ? Reason::kNone : peer.refusal_reason},
                            peer.profile});
  }
  return status;
}

}  // namespace vigil::sentinel
