#include "tests/simulation/node/process.h"

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/algorithm/container.h"
#include "absl/strings/str_cat.h"
#include "replication/dropped/dropped_reader.h"
#include "replication/identity.h"
#include "replication/memory_backup.h"
#include "vigil/internal/config/layer_options.h"
#include "vigil/internal/config/server_route.h"
#include "vigil/internal/watch/dropped_feed.h"
#include "vigil/internal/write/offer.h"

namespace vigil::simulation {
namespace {

constexpr char kMemberMeta[] = "member";
constexpr absl::Duration kApplicationThinks = absl::Milliseconds(5);

NodeClock ClockOf(World& world) {
  const auto offset = static_cast<int64_t>(world.random.Uniform(100'000));
  int64_t fast_ppm = 0;
  if (world.profile.wrong_clocks)
    fast_ppm = static_cast<int64_t>(world.random.Uniform(100'000)) - 50'000;
  return NodeClock(world.scheduler, offset, fast_ppm);
}

}  // namespace

Process::Process(World& world, Calls& calls, ForwardCalls& forward_calls,
                 const replication::Configuration& members, int machine, const std::string& dir)
    : world_(world),
      calls_(calls),
      forward_calls_(forward_calls),
      members_(members),
      machine_(machine),
      name_(1, static_cast<char>('a' + machine)),
      dir_(absl::StrCat(dir, "/", name_)),
      clock_(ClockOf(world)),
      disk_(std::make_shared<engine::MemoryDisk>(world.random.Next())) {
  grows_without_join = world.profile.script != Script::kFounderReturns;
}

Process::Process(const Process& original, int machine)
    : world_(original.world_),
      calls_(original.calls_),
      forward_calls_(original.forward_calls_),
      members_(original.members_),
      machine_(machine),
      name_(original.name_),
      dir_(original.dir_ + "-copy"),
      clock_(ClockOf(world_)),
      disk_(std::make_shared<engine::MemoryDisk>(original.disk_->Read())),
      boots_(original.boots_) {}

Process::~Process() {
  life_.reset();
  disk_->Kill();
}

// --- Life

void Process::Start() {
  if (alive()) return;
  world_.trace.Say(name_, "starts");
  ++starts_;
  paused_ = false;
  held_.clear();
  life_ = std::make_shared<bool>(true);
  MendDisk();
  const FaultProfile& profile = world_.profile;
  engine::EngineOptions options{.fsync = profile.fsync,
                                .shards = 1,
                                .background = false,
                                .log_memory_bytes = profile.log_memory_bytes,
                                .log_disk_bytes = profile.log_disk_bytes};
  options.patch_above_bytes = 16;  // so that appends are patches
  if (profile.max_memory > 0) {
    // Evict only keys that expire: accounts and counters must stay.
    options.max_memory = profile.max_memory;
    options.eviction = Eviction::kVolatileTtl;
  }
  if (profile.collections) {
    options.page_bytes_max = engine::kTinyPageBytes;
    options.shards = 2;  // so that pages may be in another one than their head
    options.max_memory *= 3;
    // The shape of the trees depends on it.
    if (!has_disk()) options.hash_seed = world_.random.Next() | 1;
  }
  if (inner_) options.hash_seed = world_.random.Next() | 1;  // It orders a full sync.
  auto parts = std::make_unique<Parts>();
  parts->tap.Attach(options);
  std::unique_ptr<engine::Storage> storage;
  if (has_disk()) storage = std::make_unique<engine::MemoryStorage>(disk_);
  auto engine = engine::Engine::Open(options, std::move(storage), clock_, {});
  if (!engine.ok())
    return world_.checks.Fail(absl::StrCat(name_, " does not open: ", engine.status().ToString()));
  parts->engine = *std::move(engine);
  parts->disk = std::make_unique<DiskWorker>(world_, *this, *parts->engine, [this] {
    if (alive() && !opening_) parts_->member->OnLogMoved();
  });
  parts_ = std::move(parts);
  opening_ = true;
  replication::MemberState state = OpenState();
  world_.checks.OnStarted(machine_, state);
  const auto machine_at = [&network = world_.network](const std::string& address) {
    return network.MachineAt(address);
  };
  replication::Options member_options = MemberOptions();
  member_options.rollback_until = replication::RollbackUntil(state, rollback_window_, clock_);
  parts_->member = std::make_unique<Member>(
      Member::Surroundings{world_, *this, *parts_->engine, *parts_->disk, clock_, machine_at},
      member_options, std::move(state), DroppedFilesOptions());
  parts_->writes = std::make_unique<WritePath>(*this, *parts_->engine, *parts_->member,
                                               *parts_->disk, clock_, profile);
  parts_->reads = std::make_unique<ReadPath>(*parts_->engine, *parts_->member, *parts_->disk);
  parts_->staleness = std::make_unique<StalenessLimit>(
      StalenessLimit::Ports{clock_, [this] { return member().confirmed_at(); },
                            [this] { return IsQuorum(writes().writer().admission().offer()); },
                            [this] { return member().isolated(); }},
      kMaxStaleness);
  parts_->serves = std::make_unique<ServePath>(ServePath::Surroundings{
      world_, *this, *parts_->engine, *parts_->member, *parts_->writes, clock_});
  parts_->forwards = std::make_unique<ForwardPath>(ForwardPath::Surroundings{
      world_, *this, forward_calls_, *parts_->member, clock_, machine_at});
  parts_->writes->on_missed_quorum =
      parts_->forwards->on_missed_quorum = [this] { parts_->staleness->OnMissedQuorum(); };
  parts_->transactions = std::make_unique<TransactionPath>(TransactionPath::Surroundings{
      world_, *this, *parts_->engine, *parts_->writes, *parts_->reads, *parts_->forwards, clock_});
  parts_->waits = std::make_unique<WaitPath>(*this, *parts_->engine, clock_);
  parts_->monitor = std::make_unique<VirtualMonitor>(
      VirtualMonitor::Surroundings{world_, *this, calls_, *parts_->engine, *parts_->member, clock_,
                                   machine_at},
      MonitorOptions());
  if (profile.caches) {
    parts_->caches = std::make_unique<CachePath>(
        CachePath::Surroundings{world_, *this, *parts_->engine, *parts_->member, *parts_->writes,
                                *parts_->forwards, *parts_->monitor, clock_});
  }
  UpdateOffer();
  opening_ = false;
  world_.checks.writes.OnRecovered(machine_, member().branch());
  OnDataReplaced();
  parts_->disk->Start();
  member().Start();
  parts_->monitor->Start();
  forward_calls_.Listen(machine_, parts_->serves.get());
  world_.OnRecovery("start", machine_);
}

replication::Configuration Process::Listed() const {
  if (inner_) return ToConfiguration(*inner_);
  if (placed && placed->route.seeds.empty())
    return {.members = {{name_, world_.network.AddressOf(machine_), {}}}};
  return placed || joins() ? replication::Configuration{} : members_;
}

replication::MemberState Process::OpenState() {
  engine::Engine& engine = *parts_->engine;
  const replication::Configuration members = Listed();
  const std::string boot =
      world_.profile.fsync == Fsync::kAlways ? "-" : absl::StrCat("boot-", boots_);
  if (placed && placed->route.backup) {
    const NodeId id{world_.random.Next() | 1};
    const replication::Identity identity{
        .group = "g", .name = name_, .members = members, .boot = boot};
    if (const absl::Status s =
            replication::RestoreFromMemory(*placed->route.backup, engine, identity, id);
        !s.ok())
      world_.checks.Fail(absl::StrCat(name_, ": ", s.ToString()));
  }
  if (engine.ReadMeta(kMemberMeta).empty()) {
    // As OpenMemberState does, but with an identity that depends on the seed.
    replication::MemberState first{.group = "g",
                                   .name = name_,
                                   .id = NodeId{world_.random.Next() | 1},
                                   .configurations = members,
                                   .boot = boot};
    replication::SaveMemberState(engine, first).IgnoreError();
  }
  auto state = replication::OpenMemberState(
      engine, {.group = "g",
               .name = name_,
               .address = placed || inner_ ? world_.network.AddressOf(machine_) : "",
               .may_move = world_.profile.autopilot,
               .members = members,
               .boot = boot,
               .protocol = protocol_,
               .now = clock_.Wall(),
               .lineage_tag = placed ? LineageTagOf(placed->route, /*restored=*/false) : 0});
  if (!state.ok()) {
    world_.checks.Fail(absl::StrCat(name_, ": ", state.status().ToString()));
    return {};
  }
  return *std::move(state);
}

void Process::Die(const std::string& why) {
  if (!alive()) return;
  world_.Fault(why, name_);
  Observe();
  world_.checks.writes.OnCrash(machine_, member().branch());
  life_.reset();
  disk_->Kill();
  if (parts_->caches) caches().OnDied();
  world_.streams.Died(member());
  calls_.Listen(machine_, nullptr);
  forward_calls_.Listen(machine_, nullptr);
  // Destroy the parts later: this may be called from their own code.
  world_.scheduler.After({}, [gone = std::shared_ptr<Parts>(std::move(parts_))] {});
}

void Process::Crash(const std::string& when) {
  const bool power = world_.random.Uniform(2) == 0;
  Die(absl::StrCat(power ? "power_cut_" : "crash_", when));
  if (power) CutPower();
  // Its supervisor may start it again before anybody notices.
  if (world_.random.Uniform(3) != 0) return;
  world_.scheduler.After(world_.random.Between({}, absl::Milliseconds(3)), [this] {
    if (!alive() && !world_.calm) Start();
  });
}

void Process::CutPower(bool loses_all) {
  if (alive()) Die("power_cut");
  ++boots_;
  world_.checks.OnPowerCut(machine_);
  disk_->PowerCut(loses_all ? 0 : world_.random.Uniform(disk_->unsynced_writes() + 1));
}

bool Process::IsRecordedBy(Process& master) const {
  return !reader() || absl::c_any_of(master.member().core().configuration().readers,
                                     [&](const auto& each) { return each.name == name_; });
}

void Process::Wipe() {
  world_.Fault("wipe", name_);
  wiped_ = !reader();
  // Before the first commit there may be no group to join.
  rejoins_ = world_.profile.rejoins && world_.checks.has_committed();
  world_.checks.OnWiped(machine_);
  world_.checks.writes.OnWiped(machine_);
  disk_ = std::make_shared<engine::MemoryDisk>(world_.random.Next());
  std::error_code ignored;
  std::filesystem::remove_all(dir_, ignored);
}

void Process::Resume() {
  if (!paused_) return;
  paused_ = false;
  resumed_at_ = world_.scheduler.now();
  for (auto& run : std::exchange(held_, {})) world_.scheduler.After({}, std::move(run));
}

void Process::Post(absl::Duration delay, std::function<void()> run) {
  world_.scheduler.After(delay, [this, life = starts_, run = std::move(run)] {
    const auto lives = [this, life] { return life_ != nullptr && starts_ == life; };
    if (!lives()) return;
    if (!paused_) return run();
    held_.push_back([lives, run] {
      if (lives()) run();
    });
  });
}

void Process::FailDisk(const absl::Status& error, bool only_syncs) {
  if (!only_syncs) {
    disk_->FailWrites(error);
  } else {
    disk_->FailSyncs(error);
  }
}

void Process::MendDisk() {
  disk_->FailWrites(absl::OkStatus());
  disk_->FailSyncs(absl::OkStatus());
}

bool Process::disk_failed() const { return alive() && !parts_->engine->health().ok(); }

// --- Options, as vigil/internal/node/node_parts.cc makes them

bool Process::AsksForTakeovers() const {
  const FaultProfile& profile = world_.profile;
  return !asks_strict && (profile.takeovers() ||
                          (profile.mixed_modes && machine_ == 2 && world_.checks.has_committed()));
}

replication::Options Process::MemberOptions() const {
  const FaultProfile& profile = world_.profile;
  replication::Options to = inner_ ? MakeReplicationOptions(*inner_) : replication::Options{};
  to.policy.founded_ms = static_cast<uint64_t>(clock_.Wall().ms);
  to.policy.limits = limits_;
  to.message_bytes = profile.message_bytes;
  if (profile.nodes_max > 0) to.nodes_max = profile.nodes_max;
  if (inner_) return to;
  to.address = world_.network.AddressOf(machine_);
  if (reader()) to.replicate_from = std::string(1, static_cast<char>(name_[0] - 1));
  if (profile.priority_zero && machine_ == 1) to.priority = 0;
  if (profile.priority_zero && machine_ == 2) to.priority = 10;
  if (profile.takeovers() && reader()) to.priority = 0;
  to.all_synced = profile.fsync == Fsync::kAlways;
  to.memory_only = !has_disk();
  if (profile.autopilot && !reader()) {
    to.autopilot = {profile.down_after / 2, 2 * profile.down_after,
                    /*min_members=*/3, profile.max_voters};
    to.await_witness = profile.takeovers();
  }
  if (profile.zones) to.zone = std::string(1, "xxxxyyyzz"[number()]);
  if (placed) to.autopilot = {absl::Seconds(1), absl::Minutes(1), 3};
  if (AsksForTakeovers()) to.policy.mode = replication::Mode::kAvailable;
  to.listed = Listed().members;
  to.founds_alone = FoundsAlone() && !grows_without_join;
  to.isolation_timeout = profile.down_after / 2;
  to.heartbeat = replication::HeartbeatFor(to.isolation_timeout);
  to.link_timeout = replication::LinkTimeoutFor(profile.down_after, to.heartbeat);
  to.protocol = protocol_;
  to.check_period = profile.check_period;
  to.min_replicas_to_write = profile.min_replicas_to_write;
  to.min_replicas_max_lag = profile.down_after;
  if (placed) ApplyRoute(placed->route, to);
  return to;
}

sentinel::Options Process::MonitorOptions() {
  const replication::MemberView own = member().view();
  sentinel::Options to = inner_ ? MakeSentinelOptions(*inner_, member()) : sentinel::Options{};
  to.seed = world_.random.Next();
  to.clock_origin = {clock_.Wall().ms - clock_.Mono().ns / 1'000'000};
  to.caches_only = inner_.has_value();
  if (inner_) return to;
  to.group = "g";
  to.name = name_;
  to.id = own.id;
  to.address = world_.network.AddressOf(machine_);
  to.members = FoundsAlone() ? Listed().members : own.configuration.members;
  if (joins()) {
    for (const auto& member : members_.members) to.join.push_back(member.address);
  }
  to.members_move = world_.profile.autopilot;
  to.awaits_claim = FoundsAlone();
  if (to.members_move && !to.awaits_claim) to.join = {kAllPeers};
  to.max_voters = world_.profile.max_voters.value_or(to.max_voters);
  to.quorum = joins() || to.members_move ? 0 : own.configuration.size() / 2 + 1;
  to.down_after = world_.profile.down_after;
  to.failover_timeout = absl::Seconds(1);
  if (AsksForTakeovers()) to.takeover_after = to.down_after;
  if (world_.profile.unclean_elections && !world_.profile.takeovers())
    to.unclean_election_after = to.down_after;
  if (world_.profile.initial_master)
    to.initial_master = world_.network.AddressOf(world_.initial_master[machine_]);
  if (placed) {
    to.members = own.configuration.version == 0 ? own.configuration.members : Listed().members;
    if (to.asks_for_takeovers()) to.takeover_after = absl::Seconds(5);
    ApplyRoute(placed->route, to);
  }
  return to;
}

// --- Dropped writes

replication::DroppedOptions Process::DroppedFilesOptions() {
  return {.dir = has_disk() ? dir_ : "",
          .listener = [this](const auto& report) { OnDropped(report); },
          .done_again = [this](const auto& record) { return WasReexecuted(engine(), record); }};
}

void Process::OnDropped(const replication::DroppedReport& report) {
  replication::DroppedReader reader(report.source);
  const auto tail = reader.ReadHead();
  if (!tail.ok()) {
    return world_.checks.Fail(
        absl::StrCat("7: the file of a report is bad: ", tail.status().ToString()));
  }
  for (uint64_t i = 0; i < tail->unread; ++i)
    world_.checks.writes.OnUnread(tail->history.PositionAt(tail->first + i));
  const Lineage lineage = member().core().state().lineage;
  for (;;) {
    const auto next = reader.Next();
    if (!next.ok() || !next->has_value()) {
      if (!next.ok()) world_.checks.Fail("7: " + next.status().ToString());
      break;
    }
    const Position at = tail->history.PositionAt((*next)->record.index);
    const std::string* bytes = world_.checks.tree.Find(lineage, at);
    if (bytes == nullptr || *bytes != (*next)->bytes)
      world_.checks.Fail("7: told as dropped what was never written");
    // A takeover may have brought it back.
    if (!parts_->reported_dropped.insert(at).second && !world_.profile.takeovers())
      world_.checks.Fail("7: one process told the same write as dropped twice");
    world_.checks.writes.OnDropped(at);
  }
  Post(kApplicationThinks, report.mark_delivered);
}

// --- What the parts tell

// As NodeParts::UpdateOffer. WritePath hides the available mode from the Writer, so it counts here.
void Process::UpdateOffer() {
  const Ack offer =
      OfferOfGroup(monitor().voters(), has_disk(), world_.profile.fsync != Fsync::kNever);
  writes().writer().admission().SetOffer(member().write_terms().strict ? offer : Ack::kMemory);
}

void Process::OnRoleChanged() {
  if (opening_) return;
  UpdateOffer();
  if (parts_->caches) parts_->caches->OnRoleChanged();
  parts_->monitor->MemberChanged();
  parts_->forwards->OnRoleChanged();
}

void Process::OnProgress() {
  if (opening_ || !alive()) return;
  Observe();
  UpdateOffer();
  parts_->writes->Advance();
}

void Process::BeforeGateCloses() {
  if (last_moment && world_.random.Uniform(2) == 0) last_moment(*this);
}

void Process::OnDataReplaced() {
  had_noted_ = held_noted_ = synced_noted_ = 0;
  parts_->tap.SkipToEnd(engine());
  CheckData();
}

// No write of this master may be lost, whatever its Ack. So all that it has must be committed, even
// if a client writes once more.
void Process::OnHandoverDrained() {
  world_.Fault("handover", name_);
  world_.OnRecovery("handover", machine_);
  if (last_moment) last_moment(*this);
  Observe();
  const Branch branch = member().branch();
  world_.checks.OnToldAsCommitted(branch.history.PositionAt(branch.last),
                                  branch.history.last_epoch());
}

void Process::Observe() {
  const Branch branch = member().branch();
  Checks& checks = world_.checks;
  const auto note = [&](uint64_t& noted, uint64_t last, auto tell) {
    while (noted < std::min(last, branch.last)) tell(branch.history.PositionAt(++noted));
  };
  note(had_noted_, branch.last, [&](const Position& at) { checks.writes.OnHad(machine_, at); });
  const NodeId id = member().core().state().id;
  const bool all_synced = member().core().options().all_synced;
  note(held_noted_, all_synced ? engine().durable_index() : engine().persisted_index(),
       [&](const Position& at) { checks.held.OnHeld(id, at); });
  note(synced_noted_, engine().durable_index(),
       [&](const Position& at) { checks.held.OnSynced(id, at); });
  for (const engine::LogSlice& slice : parts_->tap.Take(engine())) {
    if (std::string wrong = checks.tree.Learn(slice, branch); !wrong.empty())
      checks.Fail(absl::StrCat("2: ", name_, ": ", wrong));
  }
}

void Process::CheckData() {
  const Branch branch = member().branch();
  if (branch.last == 0 || world_.damaged) return;
  LogTree& tree = world_.checks.tree;
  std::string wrong = tree.Compare(engine(), branch, clock_.Wall());
  if (wrong.empty() && world_.profile.collections)
    wrong = tree.CompareCollections(engine(), branch);
  if (!wrong.empty()) {
    world_.checks.Fail(absl::StrCat("2: ", name_, " at ",
                                    ToString(branch.history.PositionAt(branch.last)), ": ", wrong));
  }
}

}  // namespace vigil::simulation
