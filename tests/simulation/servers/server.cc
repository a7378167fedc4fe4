#include "tests/simulation/servers/server.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/storage/log_search.h"
#include "sentinel/failover/rejoin.h"
#include "vigil/internal/config/server_route.h"

namespace vigil::simulation {

using redis::ServerFacts;

// --- The process

void Server::Start() {
  if (serves()) return;
  const bool stores = !world_.profile.memory_only;
  if (!stores) disk_ = {.dump = disk_.dump};
  redis::PlacementState state = disk_.state.value_or(redis::PlacementState{.name = node_.name()});
  if (disk_.state && state.address != address()) {
    const Server* const other = Reach(state.address);
    const ServerFacts answer = other != nullptr ? other->facts() : ServerFacts{};
    disk_.state->is_copy = state.IsCopyAt(address(), other != nullptr ? &answer : nullptr);
    if (disk_.state->is_copy) return;
  }
  state.address = address();
  state.down_after = world_.profile.down_after;
  redis::PlacementSettings settings{
      .strict = !world_.profile.unclean_elections || node_.asks_strict,
      .replicaof = file.replicaof,
      .initial_members = initial_members,
      .hints = hints,
      .new_name = node_.name(),
      .dump = disk_.dump ? disk_.dump->origin : Origin::kEmpty};
  if (stores && settings.dump == Origin::kBackup) settings.backup_ms = disk_.dump->arrived_ms;
  driver_.emplace(static_cast<Host&>(*this), state, settings, file.known, !disk_.has_node);
  Open();
}

void Server::Open() {
  if (!driver_->original().empty()) return Kill();
  phase_ = Phase::kOpening;
  driver_->BeforeOpen().IgnoreError();
  if (disk_.is_damaged && !Repair()) return Kill();
  if (!SurvivesStep()) return;
  shown_ = {};
  detaching_ = {};
  disk_.has_node = true;
  if (disk_.dump && !world_.profile.memory_only) disk_.dump->origin = Origin::kOwnDump;
  node_.placed = {driver_->placement().route()};
  NodeRoute& route = node_.placed->route;
  if (route.seeds.empty()) route.backup = std::move(backup_);
  if (route.origin != Origin::kEmpty && !route.backup) phase_ = Phase::kLoading;
  node_.Start();
  node_.Post(world_.random.Between({}, absl::Milliseconds(100)), [this] { Tick(); });
}

// As NodeParts::SetDamagedDataAside.
bool Server::Repair() {
  std::vector<replication::MemberView> views;
  for (const std::string& each : ServersOfGroup(driver_->placement())) {
    if (Server* other = Reach(each)) views.push_back(other->node_.member().view());
  }
  if (!sentinel::HasQuorumWithout(node_.name(), views) || !SurvivesStep()) return false;
  node_.Wipe();
  disk_.is_damaged = false;
  return true;
}

// A real founder is master, and has its dump on the disk, before anybody can reach it.
bool Server::FinishOpening() {
  if (phase_ == Phase::kLoading && !Has(disk_.dump->key)) {
    Write({.key = disk_.dump->key, .value = "v"});
    return false;
  }
  if (node_.placed->route.seeds.empty() && !facts().is_master()) return false;
  phase_ = Phase::kServing;
  return true;
}

void Server::Tick() {
  if (phase_ == Phase::kClosing) return;
  const auto again = [this] { node_.Post(absl::Milliseconds(200), [this] { Tick(); }); };
  if (driver_->wants_reopen()) {
    if (world_.profile.memory_only && driver_->abandons_data()) backup_ = node_.shared_engine();
    node_.Kill("reopen");
    return Open();
  }
  if (node_.member().view().caught_up) backup_.reset();
  if ((phase_ != Phase::kServing && !FinishOpening()) || !TakesCommands()) return again();
  if (std::string& claimer = node_.placed->claimed_by; !claimer.empty())
    driver_->OnClaimed(std::exchange(claimer, ""), world_.scheduler.now());
  const std::optional<Query> query = driver_->Plan(world_.scheduler.now());
  if (!query) return again();
  const redis::Probes probes = redis::PlacementDriver::Probe(*this, *query);
  const absl::Duration longest = absl::Milliseconds(probes.empty() ? 1 : 200);
  node_.Post(world_.random.Between({}, longest), [=, this] {
    if (TakesCommands()) driver_->Advance(*query, probes, world_.scheduler.now()).IgnoreError();
    again();
  });
}

void Server::Kill() {
  node_.Kill("kill");
  backup_.reset();
  if (std::exchange(phase_, Phase::kDead) == Phase::kLoading) node_.Wipe();
}

void Server::Terminate() {
  if (phase_ != Phase::kServing) return Kill();
  phase_ = Phase::kClosing;
  const bool was_master = facts().is_master();
  const absl::Duration time = absl::Milliseconds(300);
  node_.monitor().AskFailover({}, node_.clock().Mono() + time, /*leaving=*/true,
                              [](const absl::Status&) {});
  world_.scheduler.RunUntil(world_.scheduler.now() + time, [] { return false; });
  const ServerFacts own = facts();
  const auto* const successor = own.Find(node_.monitor().status().master);
  const bool has_handed_over = was_master && successor && successor->name != own.name;
  driver_->OnClosed(has_handed_over ? successor->address : "");
  Kill();
}

void Server::Wipe() {
  Kill();
  node_.Wipe();
  disk_ = {};
}

void Server::Damage() {
  Kill();
  disk_.is_damaged = true;
}

void Server::GiveDump(const std::string& key, Origin origin) {
  disk_.dump = {key, origin, static_cast<uint64_t>(node_.clock().Wall().ms)};
}

bool Server::SurvivesStep() {
  if (phase_ == Phase::kDead) return false;
  if (steps_to_crash_ == 0 || --steps_to_crash_ > 0) return true;
  world_.trace.Say(node_.name(), "CRASH");
  Kill();
  world_.scheduler.After(absl::Milliseconds(300), [this] { Start(); });
  return false;
}

// --- Clients

bool Server::TakesCommands() const {
  return phase_ == Phase::kServing && !driver_->wants_reopen() &&
         node_.member().core().state().id != detaching_;
}

absl::Status Server::ReplicaOf(const std::string& master) {
  if (!TakesCommands()) return absl::UnavailableError("it takes no commands");
  world_.trace.Say(node_.name(), "REPLICAOF " + master);
  const absl::Status done = driver_->Request(master, world_.scheduler.now());
  if (!serves()) return absl::UnavailableError("it has crashed");
  return absl::IsAlreadyExists(done) ? absl::OkStatus() : done;
}

void Server::Failover(const Server& to) {
  Execute({redis::Placement::Step::kHandOver, to.node_.name()}).IgnoreError();
}

bool Server::AdmitsWrites() const {
  return TakesCommands() && node_.member().core().is_settled_master() && shown_.refusal.empty();
}

bool Server::Set(const std::string& key, const std::string& value) {
  return AdmitsWrites() && Write({.key = key, .value = value});
}

bool Server::Delete(const std::string& key) {
  return AdmitsWrites() && Write({.kind = engine::Mutation::Kind::kDelete, .key = key});
}

bool Server::Write(const engine::Mutation& mutation) {
  return node_.writes()
      .Write(
          {mutation}, world_.profile.memory_only ? Ack::kMemory : Ack::kDisk, absl::Seconds(1),
          [](const auto&) {}, [](const auto&) {})
      .ok();
}

bool Server::Has(const std::string& key) const {
  return serves() && node_.engine().Get(key).has_value();
}

std::string Server::Explanation() const {
  return shown_.refusal.empty() ? node_.monitor().status().unavailable_reason : shown_.refusal;
}

ServerFacts Server::facts() const {
  NodeFacts node = ToNodeFacts(node_.member().view());
  node.note = shown_.note;
  return ServerFacts::FromNote(std::move(node));
}

const Server* Server::YieldsTo() const {
  if (!serves() || !driver_->wants_reopen() || !facts().is_master()) return nullptr;
  const Server* const target = find_(driver_->placement().state().master);
  return target != nullptr && target->serves() ? find_(target->facts().master_address) : nullptr;
}

// --- PlacementDriver::Host

// The real Detach waits for the node, so nobody sees the old group after it.
ServerFacts Server::ReadFacts() {
  if (!serves() || node_.member().core().state().id == detaching_) return {};
  ServerFacts facts{ToNodeFacts(node_.member().status(), node_.monitor().status())};
  facts.is_moving = facts.has_backup = backup_ && !node_.member().view().caught_up;
  return facts;
}

bool Server::HasWrites() {
  return engine::MayHaveWritesAfter(
      0, [&](uint64_t from, size_t bytes_max) { return node_.engine().ReadLog(from, bytes_max); });
}

Server* Server::Reach(const std::string& at) const {
  Server* const other = find_(at);
  const bool answers =
      other != nullptr && other->serves() && world_.network.Reaches(machine(), other->machine());
  return answers ? other : nullptr;
}

redis::Probes Server::Probe(const Query& query) {
  redis::Probes probes;
  for (const std::string& at : query.addresses) {
    std::optional<ServerFacts>& answer = probes[at];
    if (const Server* other = Reach(at)) {
      answer = other->facts();
    } else if (at == query.operators_master) {
      answer = find_(at)->impostor;
    }
  }
  return probes;
}

void Server::Publish(const redis::Placement& placement, const ServerFacts& own) {
  if (!serves()) return;
  const Shown before =
      std::exchange(shown_, {own.ToNote(), placement.Refusal(own), placement.Alarm(own)});
  if (before.note != shown_.note) world_.trace.Say(node_.name(), "NOTE " + shown_.note);

  node_.SetRoute(placement.route());
}

absl::Status Server::Execute(const redis::Placement::Step& step) {
  using enum redis::Placement::Step::Kind;
  for (const std::string& at : step.claimed) {
    Server* const other = serves() ? Reach(at) : nullptr;
    if (other == nullptr) continue;
    other->node_.monitor().OnQuestion(
        {.group = "g", .from = "probe", .body = sentinel::Ping{.claimed_by = step.claimer}},
        [](const auto&) {});
  }
  if (step.kind == kStay || !SurvivesStep()) return absl::OkStatus();
  world_.trace.Say(node_.name(), absl::StrCat("STEP ", step.kind, " ", step.text, "; replicaof ",
                                              driver_->placement().state().master));
  const MonoTime deadline = node_.clock().Mono() + absl::Seconds(5);
  const auto ignore = [](const absl::Status&) {};
  if (step.kind == kHandOver)
    node_.monitor().AskFailover(step.text, deadline, /*leaving=*/false, ignore);
  if (step.kind == kTakeOver) node_.monitor().TakeOver(deadline);
  if (step.kind == kRemoveMember)
    node_.member().ChangeMembers({replication::ChangeRequest::Kind::kRemove, step.text}, deadline,
                                 ignore);
  if (step.kind == kDetach) {
    detaching_ = node_.member().core().state().id;
    node_.member().Detach();
  }
  return absl::OkStatus();
}

absl::Status Server::Save(const redis::PlacementState& state) {
  if (state != disk_.state && SurvivesStep()) disk_.state = state;
  return absl::OkStatus();
}

absl::Status Server::RewriteConfig(const std::string& replicaof, const redis::KnownServers& known) {
  if (!rewrites) return absl::PermissionDeniedError("the file is read-only");
  if (SurvivesStep()) file = {replicaof, known};
  return absl::OkStatus();
}

absl::Status Server::SetDataAside() {
  if (!SurvivesStep()) return absl::OkStatus();
  node_.Wipe();
  disk_.has_node = false;
  return absl::OkStatus();
}

}  // namespace vigil::simulation
