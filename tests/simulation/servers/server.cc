#include "tests/simulation/servers/server.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/storage/log_search.h"
#include "vigil/redis/config/deployment.h"
#include "vigil/server/placement/found_files.h"

namespace vigil::simulation {

using redis::ServerFacts;

void Server::Start() {
  if (serves()) return;
  const bool stores = !world_.profile.memory_only;
  if (!stores) placement_state_.reset();
  redis::PlacementState placement_state = placement_state_.value_or(
      redis::PlacementState{.name = node_.name(), .peers = file.peers});
  placement_state.address = address();
  placement_.emplace(
      placement_state,
      redis::Placement::Settings{
          .strict = !world_.profile.unclean_elections || node_.asks_strict,
          .stores = stores,
          .replicaof = file.replicaof,
          .hints = hints.empty() ? file.voters : hints,
          .files = !dump             ? redis::History::kEmpty
                   : dump->is_backup ? redis::History::kRestored
                                     : redis::History::kLoaded});
  placement_->SetDownAfter(world_.profile.down_after);
  if (!placement_state_)
    placement_->Begin(std::bind_front(&Server::Look, this));
  loading_.clear();
  const redis::FoundFiles found{.has_data = placement_state_.has_value(),
                                .new_dump = dump && dump->is_backup};
  const auto step =
      found.Decide(placement_->state(), [&] { return has_group_; });
  if (step == redis::FoundFiles::kRefuseInGroup) return;
  if (step == redis::FoundFiles::kRestore) node_.Wipe();
  if (dump && step != redis::FoundFiles::kPassOver) loading_ = {dump->key};
  if (dump && stores) dump->is_backup = false;  // it is on the list now
  Open();
}

void Server::Open(bool forks) {
  placement_state_ = placement_->state();
  step_ = {};
  lead_.reset();
  is_open_ = named_ = false;
  node_.placed = {placement_state_->seed(), placement_state_->initial_master(),
                  forks};
  node_.Start();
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
  if (!serves() || !is_open_ || step_.kind != Step::kStay) return false;
  world_.trace.Say(node_.name(), "REPLICAOF " + master);
  placement_->OnOrder(master, world_.scheduler.now(), watched);
  return true;
}

bool Server::AdmitsWrites() const {
  return serves() && is_open_ && facts().is_master() && !facts().pending &&
         placement_->Refusal().empty();
}

bool Server::Set(const std::string& key, const std::string& value) {
  return AdmitsWrites() && Write({.key = key, .value = value});
}

bool Server::Delete(const std::string& key) {
  return AdmitsWrites() &&
         Write({.kind = engine::Mutation::Kind::kDelete, .key = key});
}

std::string Server::Explanation() const {
  const std::string why = placement_->Refusal();
  return why.empty() ? node_.monitor().status().unavailable_reason : why;
}

bool Server::Write(const engine::Mutation& mutation) {
  return node_.writes()
      .Write(
          {mutation}, world_.profile.memory_only ? Ack::kMemory : Ack::kDisk,
          absl::Seconds(1), [](const auto&) {}, [](const auto&) {})
      .ok();
}

bool Server::Has(const std::string& key) const {
  return serves() && node_.engine().Get(key).has_value();
}

ServerFacts Server::facts() const {
  ServerFacts facts = placement_->Describe(NodeFacts());
  facts.pending |=
      step_.kind == Step::kReplace || step_.kind == Step::kReplaceIfEmpty;
  return facts;
}

// The fields that ServerFacts::Of reads, as vigil/internal/node/node_status.cc fills them.
NodeStatus Server::Status() const {
  const replication::MemberView view = node_.member().view();
  NodeStatus status{.role = {.epoch = view.promise.number},
                    .linked = view.linked,
                    .syncing = node_.member().core().replica().replacing(),
                    .loading = node_.engine().loading(),
                    .members_version = view.configuration.version,
                    .server = {.node_id = view.name, .address = address()}};
  static_cast<StoreStatus&>(status) = node_.engine().status();
  if (view.lineage) status.lineage = ToString(view.lineage);
  status.retired = view.old_copy;
  status.failover_mode = view.configuration.Is(replication::Mode::kStrict)
                             ? "strict"
                             : "available";
  const bool is_master = node_.member().core().is_settled_master();
  if (is_master) status.role.role = NodeRole::kMaster;
  if (is_master || view.linked) {
    status.role.master = view.master;
    status.role.master_address = world_.network.AddressOf(view.master[0] - 'a');
  } else {
    status.role.master_address = placement_->state().master;
  }
  for (const replication::Member& member : view.configuration.everybody()) {
    status.members.push_back({member.name, member.address,
                              view.configuration.IsReader(member.id)
                                  ? MemberKind::kReadReplica
                                  : MemberKind::kMember});
    const Server* const other = find_(member.address);
    if (other != nullptr && other != this && other->serves() &&
        other->follows_ == view.name)
      status.replicas.push_back({.address = member.address, .linked = true});
  }
  return status;
}

ServerFacts Server::NodeFacts() const {
  const bool has_writes =
      placement_->state().history != redis::History::kEmpty ||
      engine::MayHaveWritesAfter(0, [&](uint64_t from, size_t bytes_max) {
        return node_.engine().ReadLog(from, bytes_max);
      });
  ServerFacts facts = ServerFacts::Of(Status(), has_writes);
  facts.standing.named = named_;
  if (const auto policy = node_.member().view().configuration.policy)
    facts.standing.founded_ms = policy->founded_ms;
  return facts;
}

std::optional<ServerFacts> Server::Look(const std::string& at) const {
  const Server* const other = find_(at);
  if (other == nullptr || other == this || !other->serves() ||
      !other->is_open_ || !world_.network.Reaches(machine(), other->machine()))
    return std::nullopt;
  ServerFacts shown = other->facts();
  if (shown.pending) shown.master.clear();
  return shown;
}

const Server* Server::YieldsTo() const {
  if (!serves() ||
      (step_.kind != Step::kReplace && step_.kind != Step::kReplaceIfEmpty) ||
      !facts().is_master())
    return nullptr;
  const Server* const target = find_(placement_->state().master);
  return target != nullptr && target->serves()
             ? find_(target->facts().master_address)
             : nullptr;
}

void Server::Tick() {
  node_.Post(absl::Milliseconds(200), [this] { Tick(); });
  if (step_.kind != Step::kStay) return;
  std::erase_if(loading_, [this](const std::string& key) {
    return Write({.key = key, .value = "v"});
  });
  if (!loading_.empty()) return;
  const MonoTime now = world_.scheduler.now();
  named_ = node_.monitor().status().witnessed;
  const ServerFacts node = NodeFacts();
  if (!std::exchange(is_open_, true))
    placement_->OnOpened(node.has_history(), now);
  follows_ = node.master;
  has_group_ = node.members.size() > 1;
  if (!node_.placed->claimed_by.empty())
    lead_ = {std::exchange(node_.placed->claimed_by, ""), /*claimed=*/true};
  step_ = placement_->Decide(node, std::exchange(lead_, std::nullopt),
                             std::bind_front(&Server::Look, this), now);
  if (step_.kind < Step::kReopen) {
    if (rewrites) RewriteFile();
    placement_state_ = placement_->state();
  }
  if (step_.kind == Step::kTell)
    find_(std::exchange(step_, {}).text)->lead_ = {address()};
  if (step_.kind == Step::kStay) return;
  node_.Post(world_.random.Between({}, absl::Milliseconds(400)),
             [this] { Execute(std::exchange(step_, {})); });
}

void Server::RewriteFile() {
  const redis::PlacementState& state = placement_->state();
  placement_->OnFileRewritten();
  if (!state.master.empty()) {
    file = {state.master};
    return;
  }
  file.replicaof.clear();
  const ServerFacts node = NodeFacts();
  if (!node.SharesVotes()) return;
  file.voters = {address()};
  file.peers = state.peers;
  for (const MemberStatus& member : node.members) {
    if (redis::Votes(member.kind) && member.name != node.name)
      file.voters.push_back(member.address);
  }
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
  const bool replaces =
      step.kind == Step::kReplace || step.kind == Step::kReplaceIfEmpty;
  if (replaces && dump && placement_->state().founds()) loading_ = {dump->key};
  node_.Kill("reopen");
  if (replaces) node_.Wipe();
  Open(step.kind == Step::kFork && stores);
}

}  // namespace vigil::simulation
