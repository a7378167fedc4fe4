#include "tests/simulation/cache_nodes/pod.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "replication/core/autopilot.h"
#include "vigil/internal/cache_node/inner_options.h"
#include "vigil/internal/write/log_position.h"

namespace vigil::simulation {
namespace {

CacheNodeOptions OptionsOfPod() { return {.group = "g", .peers = {"127.0.0.1:1"}}; }

// Each of the three steps of Close may take this long.
absl::Duration CloseStepTimeout() { return OptionsOfPod().close_timeout / 4; }

}  // namespace

Pod::Pod(World& world, Calls& calls, Process& node, Observer& observer, const Discovery& discovery)
    : world_(world),
      calls_(calls),
      node_(node),
      observer_(observer),
      registry_(discovery.registry),
      has_shared_state_(registry_ != nullptr && !discovery.options.has_peers),
      formation_(world.random.Next(), node.clock().Mono(),
                 world.profile.small_samples ? 4 : Formation::kFleetProbesMax,
                 registry_ ? std::optional(discovery.options) : std::nullopt),
      service_(std::make_shared<CacheService>(*this, world.random.Next())) {
  OpenNode({});
  HoldWrites(true);
  PlanTick({});
}

// --- The process

void Pod::Kill() {
  if (!alive()) return;
  service_->Stop();
  HoldWrites(false);
  EndNode();
  Resume();
  if (registry_ != nullptr) registry_->Disconnect(machine());
  observer_.OnEnded(*this);
}

void Pod::Pause() {
  is_paused_ = true;
  node_.Pause();
}

void Pod::Resume() {
  if (!std::exchange(is_paused_, false)) return;
  node_.Resume();
  for (auto& task : std::exchange(held_, {})) Post({}, std::move(task));
}

void Pod::Post(absl::Duration delay, std::function<void()> task) {
  world_.scheduler.After(
      delay, [this, task = std::move(task)] { is_paused_ ? held_.push_back(task) : task(); });
}

absl::StatusOr<HookedAsync::Answer> Pod::Accept(absl::AnyInvocable<void(absl::Status)> done) {
  const auto shared = std::make_shared<decltype(done)>(std::move(done));
  return HookedAsync::Answer(
      [this, shared](absl::Status status) { Post({}, [shared, status] { (*shared)(status); }); });
}

void Pod::WaitWhile(std::function<bool()> waits, MonoTime deadline, std::function<void()> then) {
  if (!alive()) return;
  if (!waits() || clock().Mono() >= deadline) return then();
  Post(absl::Milliseconds(10), [=, this] { WaitWhile(waits, deadline, then); });
}

// --- As Supervisor and InnerNode

void Pod::PlanTick(absl::Duration delay) {
  if (is_slow) delay += Formation::kVoteValidity;
  Post(delay, [this, tick = ++last_tick_] {
    if (alive() && tick == last_tick_) Tick();
  });
}

void Pod::Tick() {
  const InnerNodeFacts facts =
      node_fails ? InnerNodeFacts{.is_open = true}
                 : InnerNodeFacts::Of(node_.member().status(), node_.member().confirmed_at(),
                                      !node_.monitor().status().no_quorum_since);
  const MonoTime now = clock().Mono();
  if (leave_by_ && (now >= *leave_by_ || !formation_.DelaysClose(facts))) return LeaveGroup();
  const auto list = [this](const PeerQuery& query) { return observer_.List(*this, query); };
  const std::vector<Formation::Action> actions = formation_.Tick(facts, list, now);
  HoldWrites(formation_.ExpectsGroup());
  for (const Formation::Action& action : actions) {
    observer_.BeforeAction(*this, action);
    std::visit([this](const auto& each) { Perform(each); }, action);
  }
  PlanTick(formation_.tick_period() + world_.random.Between({}, absl::Milliseconds(1)));
}

void Pod::Perform(const Formation::SendProbe& action) {
  calls_.Ask(machine(), world_.network.MachineAt(action.address), PeerSurvey::Probe("g"),
             PeerSurvey::kProbeTimeout, [this, action](const sentinel::AskResult& result) {
               Post({}, [=, this] { formation_.OnProbed(action.request, action.address, result); });
             });
}

// The port is closed for a moment, which ends before the next tick.
void Pod::Perform(const Formation::ReplaceNode& action) {
  EndNode();
  SetLeaseEnd(action.lease_end);
  SetRegistryLeaseEnd(action.registry_lease_end);
  Post(world_.random.Between({}, Formation::kTick / 2), [this, action] {
    if (alive()) OpenNode(action);
  });
}

void Pod::Perform(const RegistryCall& action) {
  registry_->Call(machine(), action, [this, request = action.request](const auto& answer) {
    Post({}, [=, this] { formation_.OnRegistryAnswered(request, answer, clock().Mono()); });
  });
}

void Pod::Perform(const Formation::HandOver& action) {
  world_.Fault("handover_for_registry", node_.name());
  node_.monitor().AskFailover(action.successor, clock().Mono() + RegistryCall::kTimeout,
                              /*leaving=*/false, [](const absl::Status&) {});
}

void Pod::Perform(const Formation::ClearCaches& action) {
  const auto done = [this, action](const absl::StatusOr<internal::Outcome>& outcome) {
    const auto epoch = outcome.ok() ? std::optional(EpochOf(outcome->receipt)) : std::nullopt;
    formation_.OnCleared(action.request, epoch, clock().Mono());
  };
  node_.caches().Send(*ClearAllCommand(node_.caches()), done);
}

void Pod::OpenNode(const Formation::ReplaceNode& plan) {
  const std::string& address = world_.network.AddressOf(machine());
  const MemberAddress self{absl::StrCat(address, node_.starts()), address};
  node_.StartInner(InnerOptionsOf(OptionsOfPod(), self, plan));
  node_.monitor().note = [this] { return formation_.note(clock().Mono()).Encode(); };
  if (!plan.has_group()) return;
  Perform(plan.lock_terms);
  observer_.BeforeConnect(*this);
  Connect(node_.caches(), *service_, plan.lineage);
}

void Pod::EndNode() {
  Detach(*service_);
  if (!node_.alive()) return;
  CachePath& caches = node_.caches();
  node_.Kill("end_of_inner_node");
  caches.CancelWrites();
}

// --- As CacheNodeParts::Close, Supervisor::Stop and NodeParts::LeaveGroup

void Pod::Close() {
  if (std::exchange(is_closing_, true)) return;
  const auto drains = [this] {
    return service_->WithCore(
        [](CacheCore& core) { return core.HasUnacknowledged(core.last_sequence()); });
  };
  Post({}, [=, this] {
    service_->FlushFills();
    WaitWhile(drains, clock().Mono() + CloseStepTimeout(), [this] {
      formation_.Close();
      leave_by_ = clock().Mono() + CloseStepTimeout();
      if (has_node()) PlanTick({});
    });
  });
}

void Pod::LeaveGroup() {
  Warn("leaves");
  HoldWrites(false);
  Detach(*service_);
  const MonoTime deadline = clock().Mono() + CloseStepTimeout();
  Member& member = node_.member();
  member.SetLeaving(true);
  if (!member.view().linked) return HandOver(deadline);
  member.AskRead(clock().Mono() + member.core().options().link_timeout,
                 [=, this](const auto&) { Post({}, [=, this] { HandOver(deadline); }); });
}

void Pod::HandOver(MonoTime deadline) {
  if (!alive()) return;
  const auto await_removal = [=, this] {
    WaitWhile([this] { return AwaitsRemoval(); }, deadline, [this] { EndAndRelease(); });
  };
  if (node_.member().view().configuration.voters().size() < 2) return await_removal();
  node_.monitor().AskFailover({}, deadline, /*leaving=*/true,
                              [=, this](const absl::Status&) { Post({}, await_removal); });
}

// As RegistryCaller::End.
void Pod::EndAndRelease() {
  const ValueOwner ended =
      formation_.GroupEndingWith(InnerNodeFacts::Of(node_.member().status(), {}, false));
  Kill();
  if (registry_ == nullptr || !ended.lineage) return;
  registry_->Call(machine(), {}, [this, ended](const absl::StatusOr<RegistryCall::Answer>& read) {
    const auto desired = read.ok() ? Released(read->text, ended) : std::nullopt;
    if (!desired) return;
    registry_->Call(machine(), {RegistryCall::Kind::kSwap, 0, read->text, *desired},
                    [](const auto&) {});
    registry_->Disconnect(machine());
  });
  registry_->Disconnect(machine());
}

bool Pod::AwaitsRemoval() const {
  const replication::MemberView view = node_.member().view();
  const std::vector<sentinel::PeerReport> peers = node_.monitor().status().peers;
  const bool has_replica = std::ranges::any_of(node_.member().status().replicas,
                                               [](const auto& each) { return each.second.linked; });
  return replication::AwaitsRemoval(view.id, view.configuration, CacheNodeAutopilot(), has_replica,
                                    [&](const replication::Member& member) {
                                      return std::ranges::none_of(peers, [&](const auto& peer) {
                                        return peer.name == member.name && peer.sdown;
                                      });
                                    });
}

}  // namespace vigil::simulation
