#include "sentinel/sentinel.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "sentinel/protocol/event_names.h"

namespace vigil::sentinel {

using replication::Configuration;
using replication::MemberView;
using replication::ReplicaOfRequest;
using replication::Role;

namespace {

// For the operator, where it may be that no promotion will ever be possible.
constexpr char kWayOut[] =
    ". If too many members are gone for good, begin a new group with the data "
    "of one that is left (docs/operations.md: When a majority is gone for "
    "good)";

}  // namespace

Sentinel::Sentinel(const Options& options, const PersistentState& state,
                   MonoTime now)
    : options_(options),
      outbox_(options),
      topology_(options, now),
      tilt_(options.tilt_threshold(), options.down_after),
      watch_(options),
      election_(options, state, topology_, outbox_),
      failover_(options, topology_, outbox_),
      repoint_due_(now),
      seek_due_(now),
      wake_(now) {}

std::vector<Action> Sentinel::Step(const Event& event, const MemberView& own,
                                   MonoTime now) {
  NoticeStall(now);
  LearnView(topology_.own(), own, now);
  // A running failover looks up the members that it asked: they must not go.
  if (!failover_.running()) topology_.FollowConfiguration(now);
  std::visit([&](const auto& happened) { Handle(happened, now); }, event);
  Watch(now);
  Act(now);
  SendPings(now);
  wake_ = NextWake(now);
  tilt_.Arm(wake_);
  return outbox_.Take();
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
    outbox_.Announce(
        event_names::kTilt,
        absl::StrCat("stood still for ", absl::FormatDuration(stall)));
  }
  tilt_.Begin(topology_.newest_ping(), now);
}

void Sentinel::Handle(const SaveFailed& failed, MonoTime) {
  election_.Retire(failed.why);
  failover_.Cancel();
  outbox_.Announce(event_names::kStateNotSaved,
                   absl::StrCat(options_.name, " votes no more: ", failed.why));
}

void Sentinel::Watch(MonoTime now) {
  if (tilt_.TryEnd(topology_, now)) {
    outbox_.Announce(event_names::kTiltEnd, "heard from the peers again");
  }
  EvaluatePeers(now);
  EvaluateMaster(now);
}

void Sentinel::EvaluatePeers(MonoTime now) {
  for (Instance& instance : topology_.instances()) {
    if (instance.own) continue;
    const bool down = instance.detector.Down(now);
    // An answer ends a suspicion at once. Only a new suspicion has to wait for
    // the end of TILT.
    if (down == instance.sdown || (down && tilt_.active())) continue;
    instance.sdown = down;
    outbox_.Announce(down ? event_names::kSdown : event_names::kSdownEnd,
                     topology_.Describe(instance));
  }
}

void Sentinel::EvaluateMaster(MonoTime now) {
  const bool was_odown = watch_.odown();
  watch_.Update(topology_, !tilt_.active(), now);
  if (watch_.odown() != was_odown) {
    const std::string& name = topology_.newest_master();
    const std::string master = absl::StrCat(
        "master ", name.empty() ? "-" : name, " ", topology_.HostAndPort(name));
    if (watch_.odown()) {
      outbox_.Announce(event_names::kOdown,
                       absl::StrCat(master, " #quorum ", watch_.agreeing(), "/",
                                    topology_.quorum(), " ", watch_.why()));
    } else {
      outbox_.Announce(event_names::kOdownEnd, master);
    }
  }
  const Instance* master = topology_.StandingMaster();
  if (master != nullptr && master->view->epoch > announced_epoch_) {
    announced_epoch_ = master->view->epoch;
    if (master->name != announced_master_) {
      std::string before = announced_master_.empty()
                               ? topology_.previous_master()
                               : announced_master_;
      if (before == master->name)
        before.clear();  // promoted again, but never announced here
      outbox_.Announce(
          event_names::kSwitchMaster,
          absl::StrCat(options_.group, " ", topology_.HostAndPort(before), " ",
                       topology_.HostAndPort(master->name)));
      announced_master_ = master->name;
    }
    Instance& promoted = *topology_.Find(master->name);
    if (!promoted.own) promoted.detector.Restart(now);
  }
}

// --- Act.

Election::Situation Sentinel::situation() const {
  return {.master_down = watch_.down(),
          .odown = watch_.odown(),
          .trusted = !tilt_.active(),
          .leads = failover_.running()};
}

void Sentinel::Act(MonoTime now) {
  election_.Advance(situation(), now);
  if (std::optional<Election::Win> win = election_.TakeWin(); win.has_value()) {
    const std::string& master = topology_.newest_master();
    failover_.Begin(
        win->epoch, win->fresh_from,
        absl::StrCat("master ", master.empty() ? "-" : master, " down (",
                     watch_.why(), "), seen by ", watch_.agreeing(), " of ",
                     topology_.size(), ", votes ", win->votes),
        now);
  }
  failover_.Advance(now);
  if (failover_.TakeOutcome() == Failover::Outcome::kAborted) {
    election_.FailoverAborted(now);
  }
  RepointOwnMember(now);
}

// Every sentinel looks after its own member. This is how a master that returns,
// and a member that missed the leader's ReplicaOf, find the current master.
void Sentinel::RepointOwnMember(MonoTime now) {
  const Instance* master = topology_.StandingMaster();
  if (master == nullptr || master->own) {
    astray_since_.reset();
    return;
  }
  const MemberView& own = *topology_.own().view;
  const Epoch& epoch = master->view->epoch;
  const bool follows = own.role == Role::kReplica && own.epoch == epoch &&
                       own.master == master->name;
  // A replica whose storage failed refuses. A master whose disk hangs must stop.
  const bool refuses = own.role == Role::kReplica && !own.healthy;
  if (follows || refuses || epoch < own.promise) {
    astray_since_.reset();
    return;
  }
  if (!astray_since_.has_value()) astray_since_ = now;
  // To a replica that was fenced for this epoch, and has not followed its master
  // yet, the leader's own ReplicaOf is probably on its way. (One that was killed
  // in a full sync looks the same, and waits in vain.)
  const bool expects = own.role == Role::kReplica && own.promise == epoch &&
                       own.history_epoch < epoch;
  const absl::Duration patience =
      expects ? options_.ping_period() : absl::ZeroDuration();
  if (now < std::max(repoint_due_, *astray_since_ + patience)) return;
  repoint_due_ =
      now + (own.healthy ? options_.ping_period() : options_.failover_timeout);
  outbox_.Announce(own.role == Role::kMaster ? event_names::kConvertToReplica
                                             : event_names::kFixReplicaConfig,
                   topology_.Describe(topology_.own()));
  outbox_.AskFor(topology_.own(), 0,
                 ReplicaOfRequest{.epoch = epoch,
                                  .master_name = master->name,
                                  .master_address = master->address,
                                  .master_id = master->view->id},
                 options_.failover_timeout);
}

void Sentinel::SendPings(MonoTime now) {
  const Opinion opinion = watch_.opinion(topology_);
  if (std::exchange(said_, opinion) != opinion) topology_.PingNow(now);
  for (Instance& peer : topology_.instances()) {
    if (peer.own || now < peer.ping.due) continue;
    peer.ping.due = now + options_.ping_period();
    peer.ping.sent = topology_.NextPing();
    outbox_.AskFor(peer, peer.ping.sent,
                   Ping{.epoch = election_.voter().epoch(),
                        .opinion = opinion,
                        .introduction = topology_.IntroductionFor(peer),
                        .awaited = topology_.AwaitedEpoch()},
                   options_.ping_timeout());
  }
  // Also if every member that this newcomer knows is gone.
  const bool lost = topology_.joins() && topology_.ReachableViews().size() <= 1;
  if ((topology_.seeking() || lost) && now >= seek_due_) Seek(now);
}

void Sentinel::Seek(MonoTime now) {
  seek_due_ = now + options_.ping_period();
  for (const std::string& address : options_.join) {
    if (address == topology_.own().address) continue;
    outbox_.AskAt(kSeed + address, address, 0,
                  Ping{.epoch = election_.voter().epoch(), .opinion = {}},
                  options_.ping_timeout());
  }
}

MonoTime Sentinel::NextWake(MonoTime now) const {
  // Wake at least every ping period: a late wake-up is how a stall is noticed.
  MonoTime next = now + options_.ping_period();
  next = std::min({next, tilt_.deadline(), watch_.deadline(),
                   election_.deadline(), failover_.deadline()});
  for (const Instance& peer : topology_.instances()) {
    if (peer.own) continue;
    next = std::min(next, peer.ping.due);
    if (!peer.sdown) next = std::min(next, peer.detector.deadline());
  }
  return std::max(next, now);
}

std::string Sentinel::Obstacle() const {
  const Configuration& members = topology_.configuration();
  if (topology_.seeking()) {
    return absl::StrCat(
        "none of the nodes to join has told this node who the "
        "members are",
        seed_refusal_.empty() ? "" : ": ", seed_refusal_);
  }
  if (topology_.joins()) return {};
  if (!IsMember(members, options_.name, options_.id)) {
    return absl::StrCat("the group knows '", options_.name,
                        "' under another identity: this node has lost its "
                        "identity, so its vote does not count until a quorum "
                        "has recorded the new one",
                        kWayOut);
  }
  if (!watch_.down()) return {};
  const FencePlan plan = PlanFence(members, topology_.ReachableViews());
  if (plan.rule.has_value()) return {};
  const bool begun = members.version > 0;
  return absl::StrCat(plan.why, begun ? kWayOut : "");
}

Status Sentinel::status(MonoTime now) const {
  Status status{.failover = std::string(ToString(failover_.state())),
                .master = topology_.newest_master(),
                .epoch = election_.voter().epoch(),
                .master_down = watch_.down(),
                .odown = watch_.odown(),
                .tilt = tilt_.active(),
                .peers = {},
                .obstacle = Obstacle(),
                .explanation = failover_.explanation()};
  if (election_.active()) status.failover = "wait_start";
  for (const Instance& peer : topology_.instances()) {
    if (peer.own) continue;
    status.peers.push_back({peer.name, peer.address, peer.sdown,
                            now - peer.detector.quiet_since(),
                            RefusalOf(peer)});
  }
  return status;
}

}  // namespace vigil::sentinel
