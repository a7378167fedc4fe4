#include "sentinel/failover/failover.h"

#include <algorithm>
#include <cassert>
#include <utility>

#include "absl/strings/str_cat.h"
#include "sentinel/failover/successor.h"
#include "sentinel/protocol/event_names.h"

namespace vigil::sentinel {

using replication::Configuration;
using replication::FenceReply;
using replication::FenceRequest;
using replication::MemberView;
using replication::PromoteReply;
using replication::PromoteRequest;
using replication::ReplicaOfRequest;

namespace {

std::string DescribeMasterChange(const FailoverReport& report) {
  return report.old_master.empty() || report.old_master == report.new_master
             ? report.new_master + " became master"
             : report.new_master + " took over from " + report.old_master;
}

}  // namespace

std::string_view ToString(Failover::State state) {
  switch (state) {
    case Failover::State::kNone:
      return "none";
    case Failover::State::kSelectReplica:
      return "select_replica";
    case Failover::State::kWaitFences:
      return "wait_fences";
    case Failover::State::kWaitPromotion:
      return "wait_promotion";
    case Failover::State::kReconfReplicas:
      return "reconf_replicas";
  }
  return "unknown";
}

void Failover::Begin(const Epoch& epoch, uint64_t fresh_from, std::string reasons, MonoTime now,
                     std::string successor) {
  assert(state() == State::kNone);
  assert(epoch != epoch_);
  epoch_ = epoch;
  successor_ = std::move(successor);
  fresh_from_ = fresh_from;
  promised_.clear();
  chosen_.clear();
  enough_since_.reset();
  report_ = {.epoch = epoch.number,
             .leader = options_.name,
             .old_master = topology_.newest_master(),
             .cause = reasons,
             .candidates = CandidatesIn(topology_)};
  begun_ = now;
  Enter(State::kSelectReplica, event_names::kSelectReplica, now);
}

void Failover::BeginUnclean(const Epoch& epoch, UncleanPlan plan, const std::string& votes,
                            MonoTime now) {
  Begin(epoch, 0, absl::StrCat("no quorum, votes ", votes), now);
  FencePlan fence{.rule = PromotionRule::kAllMembers, .why = plan.ToString()};
  for (const replication::Member& member : plan.participants.members) {
    if (topology_.Find(member.name) == nullptr)
      return Abort(event_names::kAbortNotFenced, "the members have changed");
    fence.targets.push_back(member.name);
  }
  unclean_ = std::move(plan);
  Fence(fence, now);
}

void Failover::Enter(State state, const char* event, MonoTime now) {
  state_ = state;
  entered_ = now;
  outbox_.Announce(event, absl::StrCat("epoch ", epoch_.number));
}

void Failover::Explain(const std::string& line) { report_.steps.push_back(line); }

std::string Failover::explanation() const {
  std::string text = absl::StrCat("epoch ", report_.epoch, ": ", report_.cause);
  for (const std::string& step : report_.steps) absl::StrAppend(&text, "; ", step);
  return text;
}

void Failover::Advance(MonoTime now) {
  State before;
  do {
    before = state_;
    deadline_ = entered_ + options_.failover_timeout;
    switch (state_) {
      case State::kNone:
        deadline_ = MonoTime::InfiniteFuture();
        break;
      case State::kSelectReplica:
        AdvanceSelection(now);
        break;
      case State::kWaitFences:
        AdvanceFences(now);
        break;
      case State::kWaitPromotion:
        AdvancePromotion(now);
        break;
      case State::kReconfReplicas:
        AdvanceReconfiguration(now);
        break;
    }
  } while (state_ != before);
}

void Failover::AdvanceSelection(MonoTime now) {
  if (const Instance* master = topology_.StandingMaster();
      master != nullptr && (successor_.empty() || !master->own)) {
    return Abort(event_names::kAbortMasterReturned,
                 absl::StrCat(master->name, " is master of epoch ", master->view->epoch.number));
  }
  std::vector<MemberView> fresh;
  bool all_here = true;
  for (const Instance& instance : topology_.instances()) {
    if (!topology_.IsNamed(instance)) continue;
    const bool spoke = instance.own || instance.ping.answered >= fresh_from_;
    if (instance.reachable() && spoke) {
      fresh.push_back(*instance.view);
    } else if (!instance.sdown) {
      all_here = false;
    }
  }
  const FencePlan plan = PlanFence(ConfigurationAmong(fresh), fresh);
  const MonoTime grace_end = entered_ + options_.straggler_grace();
  if (all_here && !plan.rule.has_value()) {
    return Abort(event_names::kAbortNoGoodReplica, plan.why);
  }
  if (plan.rule.has_value() && (all_here || now >= grace_end)) return Fence(plan, now);
  if (now >= deadline_) return Abort(event_names::kAbortNoGoodReplica, plan.why);
  if (plan.rule.has_value()) deadline_ = grace_end;
}

void Failover::Fence(const FencePlan& plan, MonoTime now) {
  rule_ = *plan.rule;
  Explain(plan.why);
  waiting_ = {plan.targets.begin(), plan.targets.end()};
  for (const std::string& name : plan.targets) {
    const bool wiped = unclean_ && !unclean_->recorded.Names(unclean_->participants.Find(name)->id);
    outbox_.AskFor(*topology_.Find(name), epoch_.number, FenceRequest{epoch_, wiped},
                   options_.failover_timeout);
  }
  Enter(State::kWaitFences, event_names::kWaitFences, now);
}

// Whether an answer may still come. A member that is down is not waited for.
bool Failover::Waiting(const std::set<std::string>& asked) const {
  return std::any_of(asked.begin(), asked.end(), [&](const std::string& name) {
    const Instance& instance = *topology_.Find(name);
    // Do not wait for a member whose storage has failed, because it may never answer.
    return !instance.sdown && (!instance.view.has_value() || instance.view->healthy);
  });
}

std::vector<MemberView> Failover::Promised() const {
  std::vector<MemberView> views;
  for (const auto& [name, view] : promised_) views.push_back(view);
  return views;
}

// Returns the member list from which quorums are counted: the configuration in the newest log among
// `views` and the reachable nodes. Topology::configuration() may be outdated, and may not even list
// the node with the newest log. So it is returned only if no log has a configuration yet.
Configuration Failover::ConfigurationAmong(std::vector<MemberView> views) const {
  // Include reachable non-members. If the members have lost the tails of their logs in a crash, the
  // newest configuration may survive only on the node that it removes.
  for (MemberView& view : topology_.ReachableViews()) views.push_back(std::move(view));
  const MemberView* best = nullptr;
  for (const MemberView& view : views) {
    if (view.configuration.version == 0 || !topology_.IsOurs(view)) continue;
    // A configuration that only unhealthy nodes or read replicas have was never committed.
    if (!view.healthy || view.configuration.IsReader(view.id)) continue;
    if (best == nullptr || view.position > best->position) best = &view;
  }
  return best == nullptr ? topology_.configuration() : best->configuration;
}

// Returns the members among which a quorum must accept the new epoch.
Configuration Failover::CountedAmong(const std::vector<MemberView>& promised) const {
  return unclean_ ? unclean_->participants : ConfigurationAmong(promised);
}

void Failover::AdvanceFences(MonoTime now) {
  const std::vector<MemberView> promised = Promised();
  const bool enough = EnoughPromised(rule_, CountedAmong(promised), promised);
  if (enough && !enough_since_.has_value()) enough_since_ = now;
  // In a handover the successor has the master's whole log, so do not wait for other members.
  if (enough && promised_.contains(successor_)) return Promote(now);
  if (!Waiting(waiting_)) {
    if (enough) return Promote(now);
    return Abort(event_names::kAbortNotFenced, absl::StrCat("only ", promised.size(), " promised"));
  }
  if (now >= deadline_) {
    return Abort(event_names::kAbortNotFenced, "not enough promised in time");
  }
  if (!enough) return;
  if (waiting_.contains(successor_) && Waiting({successor_})) return;
  const MonoTime grace_end = *enough_since_ + options_.straggler_grace();
  if (now >= grace_end) return Promote(now);
  deadline_ = grace_end;
}

void Failover::Promote(MonoTime now) {
  report_.candidates = CandidatesIn(topology_);
  const std::vector<MemberView> promised = Promised();
  const Configuration configuration = unclean_ ? unclean_->recorded : ConfigurationAmong(promised);
  for (const MemberView& view : promised) {
    Explain(DescribeCandidate(view));
  }
  const Configuration counted = CountedAmong(promised);
  Selection selection = SelectReplica(rule_, counted, promised);
  if (const auto it = promised_.find(successor_); it != promised_.end())
    PreferSuccessor(counted, it->second, selection);
  if (!selection.chosen.has_value()) {
    return Abort(event_names::kAbortNoGoodReplica, selection.why);
  }
  const MemberView& chosen = *selection.chosen;
  Explain(absl::StrCat("chosen ", chosen.name, ": ", selection.why));
  if (unclean_ && !unclean_->Allows(chosen, promised))
    return Abort(event_names::kAbortNotFenced, "the members have changed");
  std::string loss = DescribeLoss(configuration, promised, chosen.position);
  // A sole founder that has begun an epoch before may have lost its whole log in a power cut.
  if (configuration.version == 0 && topology_.AwaitsClaim() && epoch_.number > 1)
    loss = "writes of an earlier start may be missing, but none of kQuorumDurable";
  if (!loss.empty()) Explain(loss);
  chosen_ = chosen.name;
  const Instance& instance = *topology_.Find(chosen_);
  outbox_.Announce(
      event_names::kSelectedReplica,
      absl::StrCat(topology_.Describe(instance), " position ", vigil::ToString(chosen.position)));
  waiting_ = {chosen_};
  outbox_.AskFor(
      instance, epoch_.number,
      PromoteRequest{.epoch = epoch_,
                     .position = chosen.position,
                     .nonce = chosen.nonce,
                     .all_members = rule_ == PromotionRule::kAllMembers,
                     .configuration = ConfigurationToRecord(configuration, promised),
                     .interim = IsInterim(counted, chosen, promised),
                     .next_configuration = unclean_ ? unclean_->Next(epoch_) : std::nullopt,
                     .possible_loss = loss,
                     .leap = unclean_ && unclean_->leap,
                     // After a handover, do not tell the new master to hand over again to a member
                     // with a better priority. An operator may have chosen the new master.
                     .preferred = successor_.empty() ? PreferredTo(counted, chosen, promised) : "",
                     .witnessed = unclean_ && (unclean_->consent == Consent::kWitnesses ||
                                               unclean_->consent == Consent::kProvisional)},
      options_.failover_timeout);
  Enter(State::kWaitPromotion, event_names::kWaitPromotion, now);
}

void Failover::AdvancePromotion(MonoTime now) {
  if (now < deadline_ && Waiting(waiting_)) return;
  Abort(event_names::kAbortReplicaTimeout,
        absl::StrCat(chosen_, " did not answer; it may or may not be master"));
}

void Failover::Reconfigure(MonoTime now) {
  report_.new_master = chosen_;
  const Instance& master = *topology_.Find(chosen_);
  outbox_.Announce(event_names::kPromotedReplica, topology_.Describe(master));
  std::string outcome = DescribeMasterChange(report_);
  // Report a handover as lossless. The old master has paused and committed all its writes, so the
  // quorum that was fenced has them.
  if (!successor_.empty() && rule_ == PromotionRule::kFenceQuorum) {
    absl::StrAppend(&outcome, " in ", absl::ToInt64Milliseconds(now - *begun_),
                    " ms; nothing was lost");
  }
  outbox_.Announce(event_names::kNewMaster, outcome);
  Enter(State::kReconfReplicas, event_names::kReconfReplicas, now);
  waiting_.clear();
  // A node that has promoted itself alone sends no ReplicaOf. Each other node decides for itself
  // whether to follow it.
  if (unclean_ && unclean_->is_solo()) return;
  for (const Instance& instance : topology_.instances()) {
    // Skip a member that is down. Its own sentinel points it to the master when it is back.
    if (instance.name == chosen_ || instance.sdown) continue;
    // Also skip a node that may belong to another group whose nodes have the same names.
    const std::optional<MemberView>& view = instance.view;
    if (!view.has_value() || (view->configuration.version > 0 && !topology_.IsOurs(*view)))
      continue;
    // Also skip a node that was not fenced now, if the new master's history has an election without
    // a regular quorum (`leap`) which that node has missed. The node may belong to a part of the
    // group that kept its quorum, and following the new master would discard what that part has
    // committed.
    if (view->leap < master.view->leap && !promised_.contains(instance.name)) continue;
    waiting_.insert(instance.name);
    outbox_.AskFor(instance, epoch_.number,
                   ReplicaOfRequest{.epoch = epoch_,
                                    .master_name = master.name,
                                    .master_address = master.view->address,
                                    .master_id = master.view->id},
                   options_.failover_timeout);
  }
}

void Failover::AdvanceReconfiguration(MonoTime now) {
  // End when no more answers are expected, or at once if the new master is down, so that the next
  // failover can begin.
  if (topology_.Find(chosen_)->sdown || !Waiting(waiting_)) return End(false);
  if (now >= deadline_) return End(true);
}

void Failover::OnReply(const Answered& answered, MonoTime now) {
  if (answered.round != epoch_.number || !waiting_.contains(answered.from)) return;
  if (const auto* fence = std::get_if<FenceReply>(&answered.answer);
      fence != nullptr && state_ == State::kWaitFences) {
    waiting_.erase(answered.from);
    if (fence->promised) {
      promised_[answered.from] = fence->view;
    } else if (fence->view.promise > epoch_) {
      return Abort(event_names::kAbortStaleEpoch,
                   absl::StrCat(answered.from, " has promised epoch ", fence->view.promise.number));
    } else {
      // Note the refusal and continue, because the other members may still be a quorum.
      Explain(absl::StrCat(answered.from, " does not accept the new epoch",
                           fence->view.healthy ? "" : ": its storage failed, or it hangs"));
    }
  } else if (const auto* promote = std::get_if<PromoteReply>(&answered.answer);
             promote != nullptr && state_ == State::kWaitPromotion) {
    waiting_.erase(answered.from);
    if (promote->promoted) return Reconfigure(now);
    Abort(event_names::kAbortRefused, absl::StrCat(answered.from, " refused: ", promote->refusal));
  } else if (TopicOf(answered.answer) == Topic::kReplicaOf && state_ == State::kReconfReplicas) {
    waiting_.erase(answered.from);
    outbox_.Announce(event_names::kReplicaReconfDone,
                     topology_.Describe(*topology_.Find(answered.from)));
  }
}

void Failover::OnFailure(const AskFailed& failed) {
  if (!running() || failed.round != epoch_.number) return;
  const bool awaited = (failed.topic == Topic::kFence && state_ == State::kWaitFences) ||
                       (failed.topic == Topic::kPromote && state_ == State::kWaitPromotion) ||
                       (failed.topic == Topic::kReplicaOf && state_ == State::kReconfReplicas);
  if (awaited && waiting_.erase(failed.to) > 0) {
    Explain(absl::StrCat(failed.to, " failed: ", failed.why));
  }
}

void Failover::Abort(const char* event, const std::string& why) {
  Explain(absl::StrCat("aborted: ", why));
  outbox_.Announce(event, absl::StrCat("epoch ", epoch_.number, " ", why));
  outbox_.Announce(event_names::kExplanation, explanation());
  outcome_ = Outcome::kAborted;
  Cancel();
}

void Failover::End(bool timed_out) {
  const std::string master = topology_.Describe(*topology_.Find(chosen_));
  if (timed_out) outbox_.Announce(event_names::kFailoverEndForTimeout, master);
  outbox_.Announce(event_names::kFailoverEnd, master);
  outbox_.Announce(event_names::kExplanation, explanation());
  outcome_ = Outcome::kDone;
  Cancel();
}

void Failover::Cancel() {
  state_ = State::kNone;
  unclean_.reset();
  waiting_.clear();
  deadline_ = MonoTime::InfiniteFuture();
}

std::optional<FailoverReport> Failover::TakeReport(MonoTime now) {
  if (running() || !begun_.has_value()) return std::nullopt;
  report_.took = now - *std::exchange(begun_, std::nullopt);
  return report_;
}

std::optional<Failover::Outcome> Failover::TakeOutcome() { return std::exchange(outcome_, {}); }

}  // namespace vigil::sentinel
