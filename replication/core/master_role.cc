#include "replication/core/master_role.h"

#include <algorithm>
#include <cassert>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"

namespace vigil::replication {

MasterRole::MasterRole(const Options& options, MemberState& state, const PromoteRequest& promotion,
                       const LogProgressed& log, MonoTime now)
    : options_(options),
      core_(state.configurations.newest(), state.id, state.history.last_epoch(), log.last + 1, now,
            log.bytes),
      membership_(options, state, core_, links_),
      check_(options, state, core_, now),
      interim_(promotion.interim),
      preferred_(promotion.preferred),
      witnessed_(promotion.witnessed),
      lacks_replicas_(options.min_replicas_to_write > 0) {
  if (options.autopilot && options.await_witness) core_.CountReadReplicasAsGood();
  if (options.memory_only) core_.SetMemoryOnly(state.id);
  core_.ExpectReplicas(promotion.living, now);
}

void MasterRole::StepDown(std::string_view why, Actions& actions) {
  actions.push_back(CloseGate{});
  for (const auto& [link, replica] : links_) actions.push_back(CloseLink{link, "no longer master"});
  actions.push_back(Report{.warning = true,
                           .about_role = true,
                           .step = drain_.state() == DrainState::kDrained,
                           .line = absl::StrCat("no longer master of epoch ", core_.epoch().number,
                                                ": ", std::string(why))});
  membership_.Abandon(actions);
  check_.Abandon(actions);
}

void MasterRole::Advance(uint64_t last, MonoTime now, Actions& actions) {
  // Suspend membership changes while writes are paused, because they append to the log.
  if (!drain_.paused()) {
    // In a takeover, this master appends a configuration with itself as the only member. Close the
    // streams first, because they would send that record before it is synced. If this node then
    // lost the record in a power failure, it would need the replica's vote again, while the replica
    // would believe that it no longer has a vote.
    while (membership_.takes_over() && !links_.empty()) {
      actions.push_back(CloseLink{links_.begin()->first, "a takeover"});
      Unlink(links_.begin()->first, /*silent=*/true);
    }
    membership_.Advance(last, now, actions);
  }
  drain_.Advance(now, actions);
}

void MasterRole::OnProgress(const LogProgressed& log, MonoTime now) {
  core_.OnAppended(log.last, log.bytes, now);
  core_.OnAwaited(log.last, log.awaited, now);
  core_.OnLocalDurable(log.durable);
  core_.OnLocalHeld(log.held);
}

void MasterRole::OnPaused(absl::Duration pause, MonoTime now) {
  core_.ExtendInSyncWaits(pause, now);
  // After a pause of link_timeout, the other members may have replaced this master. It then counts
  // as isolated until it hears a quorum, so that it refuses writes instead of losing them.
  if (pause < options_.link_timeout) core_.DiscountSilence(pause, now);
}

void MasterRole::OnTick(uint64_t last, MonoTime now, Actions& actions) {
  // Look one tick ahead if a record has waited for so long, so that a partition loses the writes of
  // at most one timeout. Otherwise that would only punish a replica's short pause between heartbeats.
  const absl::Duration timeout = options_.isolation_timeout;
  if (core_.commit() >= last) all_committed_at_ = now;
  const MonoTime next_tick = now + options_.tick();
  isolated_ = core_.IsIsolated(next_tick - all_committed_at_ > timeout ? next_tick : now, timeout);
  CountReplicas(now, actions);
  // Routine reads share one round in each heartbeat interval, which takes the heartbeat's place.
  const absl::Duration round_period = std::min(options_.heartbeat, kRoutineDelayMax);
  if (unsent_round_ != 0 && now - round_sent_at_ >= round_period - options_.tick() / 2)
    SendRound(now, actions);
  const std::vector<NodeId> lagging = core_.ExcludeLaggingReplicas(now);
  for (const auto& [link, replica] : links_) {
    if (std::ranges::count(lagging, replica.id) == 0) continue;
    actions.push_back(
        Report{.line = absl::StrCat(
                   "replica '", replica.name,
                   "' is out of sync: writes do not wait for it until it keeps up again")});
  }
}

void MasterRole::CountReplicas(MonoTime now, Actions& actions) {
  good_replicas_ = core_.GoodReplicas(now, options_.min_replicas_max_lag);
  const bool lacks = good_replicas_ < options_.min_replicas_to_write;
  if (lacks == std::exchange(lacks_replicas_, lacks)) return;
  actions.push_back(Report{
      .warning = lacks,
      .line = absl::StrCat(lacks ? "writes are refused" : "writes go on", ": ", good_replicas_,
                           " good replicas, ", options_.min_replicas_to_write, " needed")});
}

bool MasterRole::MayHaveMoved(const Hello& hello) const {
  const auto is_elsewhere = [&](const auto& link) {
    return link.second.id == hello.id && link.second.address != hello.address;
  };
  return options_.autopilot && hello.opened.autopilot && std::ranges::none_of(links_, is_elsewhere);
}

bool MasterRole::all_keep_intents(const Configuration& group) const {
  return std::ranges::none_of(ignore_intents_, [&](NodeId id) {
    return CountFollowersExcept(id) < links_.size() || group.Find(id) != nullptr;
  });
}

size_t MasterRole::CountFollowersExcept(NodeId id) const {
  return static_cast<size_t>(
      std::ranges::count_if(links_, [&](const auto& each) { return each.second.id != id; }));
}

void MasterRole::Link(LinkId link, const Hello& hello, const Welcome& welcome, MonoTime now,
                      Actions& actions) {
  for (const auto& [old, replica] : std::map(links_)) {
    if (replica.id != hello.id) continue;
    actions.push_back(CloseLink{old, "the replica came back"});
    Unlink(old);
  }
  links_[link] = {{hello.name, hello.address, hello.id},
                  hello.opened,
                  hello.protocol,
                  now + absl::Milliseconds(hello.rollback_ms)};
  ignore_intents_.erase(hello.id);
  if (!hello.keeps_intents) ignore_intents_.insert(hello.id);
  const bool continues = !welcome.full && !welcome.rewind;
  core_.OnLinked(hello.id, now, continues);
  if (hello.opened.memory_only) core_.SetMemoryOnly(hello.id);
  // Count the replica's previous stream as failed only if it lasted at least 1.5 times
  // link_timeout. Streams that keep timing out last that long, because the replica doubles its
  // timeout after the first.
  core_.CountStream(hello.id, hello.formed, options_.link_timeout * 3 / 2, now);
  if (!continues || hello.unverified) check_.OnUnverified(hello.id);
}

void MasterRole::Unlink(LinkId link, bool silent) {
  const auto it = links_.find(link);
  if (it == links_.end()) return;
  core_.OnUnlinked(it->second.id, silent);
  core_.reads().Forget(link);
  links_.erase(it);
}

void MasterRole::AwaitReconnection(LinkId link, MonoTime now) {
  core_.OnReconnecting(links_.at(link).id, now);
  core_.reads().Forget(link);
  links_.erase(link);
}

void MasterRole::CloseSilentLinks(MonoTime now, Actions& actions) {
  for (const auto& [link, replica] : std::map(links_)) {
    if (now - core_.replicas().at(replica.id).heard <= options_.link_timeout) continue;
    actions.push_back(CloseLink{link, "the replica is silent"});
    Unlink(link, /*silent=*/true);
  }
}

void MasterRole::OnAck(LinkId link, const ReplicaAck& ack, uint64_t last, MonoTime now,
                       Actions& actions) {
  assert(links_.contains(link));
  Follower& replica = links_.at(link);
  replica.leaving = ack.leaving;
  core_.OnAck(replica.id, ack, now);
  // Resume writes without waiting for a tick, which would prolong every failover.
  if (lacks_replicas_) CountReplicas(now, actions);
  if (ack.epoch == core_.epoch())
    RequestReadIndex(link, ack.read, ack.read - ack.routine_reads, last, now, actions);
}

void MasterRole::OnDrain(const DrainRequest& request, Actions& actions) {
  if (request.epoch != core_.epoch()) return;
  switch (request.kind) {
    case DrainRequest::Kind::kBegin:
      return drain_.Begin(request.successor, actions);
    case DrainRequest::Kind::kCancel:
      return drain_.Cancel(actions);
    case DrainRequest::Kind::kStay:
      return preferred_.clear();
    case DrainRequest::Kind::kWatched:
      return membership_.autopilot().OnWatched();
    case DrainRequest::Kind::kTakeOver:
      return membership_.TakeOver(request.recovery);
    case DrainRequest::Kind::kEndInterim:
      if (!std::exchange(interim_, false)) return;
      actions.push_back(
          Report{.about_role = true, .line = "no longer an interim master: takes writes"});
  }
}

void MasterRole::RequestReadIndex(LinkId reader, uint64_t read, uint64_t awaited, uint64_t last,
                                  MonoTime now, Actions& actions) {
  const bool may_defer = core_.reads().MayDefer(reader, awaited);
  const uint64_t round = core_.reads().Ask(reader, read, last);
  if (round == 0) return;
  unsent_round_ = round;
  if (!may_defer) SendRound(now, actions);
}

void MasterRole::SendRound(MonoTime now, Actions& actions) {
  actions.push_back(AskRound{std::exchange(unsent_round_, 0)});
  round_sent_at_ = now;
}

}  // namespace vigil::replication
