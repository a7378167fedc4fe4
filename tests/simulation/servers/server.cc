#include "tests/simulation/servers/server.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "vigil/server/placement/found_files.h"

namespace vigil::simulation {

using redis::ServerFacts;

void Server::Start() {
  if (serves()) return;
  const bool stores = !world_.profile.memory_only;
  if (!stores) placement_state_.reset();
  redis::PlacementState placement_state =
      placement_state_.value_or(redis::PlacementState{node_.name()});
  placement_state.address = address();
  placement_.emplace(
      placement_state,
      redis::Placement::Settings{.strict = !world_.profile.unclean_elections,
                                 .stores = stores,
                                 .replicaof = replicaof,
                                 .hints = hints});
  placement_->SetDownAfter(world_.profile.down_after);
  if (!placement_state_)
    placement_->Begin(std::bind_front(&Server::Look, this));
  loading_.clear();
  const redis::FoundFiles found{.has_data = placement_state_.has_value(),
                                .new_dump = backup.has_value()};
  const auto step =
      found.Decide(placement_->state(), [&] { return has_group_; });
  if (step == redis::FoundFiles::kRefuseInGroup) return;
  if (step == redis::FoundFiles::kRestore) node_.Wipe();
  if (backup && step != redis::FoundFiles::kPassOver) loading_ = {*backup};
  backup.reset();
  Open();
}

void Server::Open(bool forks) {
  placement_state_ = placement_->state();
  step_ = {};
  node_.placed = {placement_state_->seed(), placement_state_->initial_master(),
                  forks};
  node_.Start();
  placement_->OnOpened(opened_at_ = world_.scheduler.now());
  node_.Post(world_.random.Between({}, absl::Milliseconds(100)),
             [this] { Tick(); });
}

void Server::Kill() { node_.Kill("kill"); }

void Server::Terminate() {
  if (!serves()) return;
  step_ = {Step::kReopen};  // it decides nothing any more
  const absl::Duration time = absl::Milliseconds(300);
  node_.monitor().AskFailover({}, node_.clock().Mono() + time, /*leaving=*/true,
                              [](const absl::Status&) {});
  world_.scheduler.RunUntil(world_.scheduler.now() + time,
                            [] { return false; });
  Kill();
}

void Server::Wipe() {
  Kill();
  node_.Wipe();
  placement_state_.reset();
}

bool Server::Order(const std::string& master, bool watched) {
  if (!serves() || step_.kind != Step::kStay) return false;
  world_.trace.Say(node_.name(), "REPLICAOF " + master);
  placement_->OnOrder(master, world_.scheduler.now(), watched);
  return true;
}

bool Server::Set(const std::string& key) {
  return serves() && facts().is_master() && !placement_->pending() &&
         !placement_->awaits_replicas() && Write(key);
}

bool Server::Write(const std::string& key) {
  return node_.writes()
      .Write(
          {{.key = key, .value = "v"}},
          world_.profile.memory_only ? Ack::kMemory : Ack::kDisk,
          absl::Seconds(1), [](const auto&) {}, [](const auto&) {})
      .ok();
}

bool Server::Has(const std::string& key) const {
  return serves() && node_.engine().Get(key).has_value();
}

ServerFacts Server::facts() const {
  const replication::MemberView view = node_.member().view();
  ServerFacts facts{
      .name = view.name,
      .address = address(),
      .lineage = view.position.index > 0 ? ToString(view.lineage) : "",
      .members_version = view.configuration.version,
      .pending = placement_->pending() || step_.kind == Step::kReplace,
      .has_keys = node_.engine().status().keys > 0,
      .strict = view.configuration.Is(replication::Mode::kStrict),
      .established = placement_->state().established,
      .watched = has_sentinels,
      .uptime = world_.scheduler.now() - opened_at_};
  if (view.linked || node_.member().core().is_settled_master())
    facts.master = view.master;
  if (facts.has_master())
    facts.master_address = world_.network.AddressOf(facts.master[0] - 'a');
  for (const replication::Member& member : view.configuration.everybody()) {
    facts.members.push_back({member.name, member.address,
                             view.configuration.IsReader(member.id)
                                 ? MemberKind::kReadReplica
                                 : MemberKind::kMember});
  }
  return facts;
}

std::optional<ServerFacts> Server::Look(const std::string& at) const {
  const Server* const other = find_(at);
  if (other == nullptr || other == this || !other->serves() ||
      !world_.network.Reaches(machine(), other->machine()))
    return std::nullopt;
  ServerFacts shown = other->facts();
  if (shown.pending) shown.master.clear();
  return shown;
}

const Server* Server::YieldsTo() const {
  if (!serves() || step_.kind != Step::kReplace || !facts().is_master())
    return nullptr;
  const Server* const target = find_(placement_->state().master);
  return target != nullptr && target->serves()
             ? find_(target->facts().master_address)
             : nullptr;
}

void Server::Tick() {
  node_.Post(absl::Milliseconds(200), [this] { Tick(); });
  if (step_.kind != Step::kStay) return;
  std::erase_if(loading_, std::bind_front(&Server::Write, this));
  has_group_ = facts().members.size() > 1;
  placement_->OnClaim(std::exchange(node_.placed->claimed_by, ""));
  step_ = placement_->Decide(facts(), std::bind_front(&Server::Look, this),
                             world_.scheduler.now());
  if (step_.kind != Step::kStay) {
    return node_.Post(world_.random.Between({}, absl::Milliseconds(400)),
                      [this] { Execute(std::exchange(step_, {})); });
  }
  if (rewrites) {
    replicaof = placement_->state().master;
    placement_->OnFileRewritten();
  }
  placement_state_ = placement_->state();
}

void Server::Execute(const Step& step) {
  world_.trace.Say(node_.name(),
                   absl::StrCat("STEP ", step.kind, " ", step.text,
                                "; replicaof ", placement_->state().master));
  const MonoTime deadline = node_.clock().Mono() + absl::Seconds(5);
  if (step.kind == Step::kHandOver)
    node_.monitor().AskFailover(step.text, deadline, /*leaving=*/false,
                                [](const absl::Status&) {});
  if (step.kind == Step::kTakeOver) node_.monitor().TakeOver(deadline);
  if (step.kind < Step::kReopen) return;
  // Without a disk the keys go through a dump, into a new lineage.
  const bool stores = placement_->settings().stores;
  loading_.clear();
  if (step.kind == Step::kFork && !stores)
    node_.engine().ForEach(
        [&](std::string_view key, const auto&) { loading_.emplace_back(key); });
  node_.Kill("reopen");
  if (step.kind == Step::kReplace) node_.Wipe();
  Open(step.kind == Step::kFork && stores);
}

}  // namespace vigil::simulation
