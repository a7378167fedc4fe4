#include "tests/simulation/simulation.h"

#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <functional>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "tests/simulation/cache_nodes/fill_load.h"
#include "tests/simulation/cache_nodes/orchestrator.h"
#include "tests/simulation/world/healing.h"
#include "tests/simulation/world/scripts.h"

namespace vigil::simulation {
namespace {

namespace fs = std::filesystem;

constexpr absl::Duration kSafety = absl::Seconds(8);
constexpr absl::Duration kChangeTimeout = absl::Milliseconds(500);

std::string Folder(uint64_t seed) {
  return absl::StrCat(fs::temp_directory_path().string(), "/vigil-simulation-", getpid(), "-",
                      seed);
}

bool AwaitsRemoval(Process& process) {
  const replication::ReplicationCore& core = process.member().core();
  return core.options().autopilot &&
         replication::AwaitsRemoval(process.member().view().id, core.configuration(),
                                    *core.options().autopilot, /*has_replica=*/false,
                                    [](const auto&) { return true; });
}

}  // namespace

Simulation::Simulation(uint64_t seed, const Options& options)
    : world_(seed, options.faults, options.trace), dir_(Folder(seed)) {
  fs::create_directory(dir_);
  replication::Configuration members;
  for (int i = 0; i < world_.profile.founders(); ++i) {
    const std::string name(1, static_cast<char>('a' + i));
    members.members.push_back({name, name, {}});
  }
  for (int i = 0; i < world_.profile.members + world_.profile.readers; ++i) {
    processes_.push_back(
        std::make_unique<Process>(world_, calls_, forward_calls_, members, i, dir_));
    processes_.back()->last_moment = [this](Process& process) { clients_.WriteTo(process); };
  }
}

Simulation::~Simulation() {
  // The parts of a process that just died may still be among the planned functions.
  world_.scheduler.Clear();
  processes_.clear();
  std::error_code ignored;
  fs::remove_all(dir_, ignored);
}

Outcome Simulation::Run() {
  if (world_.profile.has_cache_nodes()) {
    return {.violation = world_.profile.script == Script::kCacheNodes
                             ? Orchestrator(world_, calls_, forward_calls_).Run()
                             : FillLoad(world_, calls_, forward_calls_).Run(),
            .promotions = world_.checks.promotions,
            .full_syncs = world_.full_syncs,
            .faults = world_.faults,
            .digest = world_.trace.digest()};
  }
  for (const auto& process : processes_) process->Start();
  for (int i = 0; i < world_.profile.witnesses; ++i)
    witnesses_.emplace_back(world_, calls_, i).Restart();
  clients_.Start(world_.profile.flush_all ? 0 : 3);
  plain_reads_.Start();
  if (world_.profile.collections) collection_clients_.Start();
  if (world_.profile.collections) recipe_clients_.Start();
  if (world_.profile.caches) cache_clients_.Start();
  if (world_.profile.guards) guard_clients_.Start(processes_);
  subscribers_.Start(4);
  if (world_.profile.script != Script::kNone) {
    Scripts(world_, processes_, clients_, witnesses_).Play();
  } else {
    PlanFaults();
    if (world_.profile.aims) world_.aim = std::bind_front(&Simulation::AimAt, this);
    if (world_.profile.wipes) PlanReplacements();
    if (world_.profile.changes && !world_.profile.autopilot) PlanChanges();
    if (world_.profile.readers > 0) PlanReaders();
    RunFor(kSafety + world_.random.Between({}, absl::Seconds(4)));
  }
  if (!Violated()) Heal();
  if (!Violated() && world_.profile.caches) cache_clients_.CheckAtEnd();
  if (!Violated() && world_.profile.guards) guard_clients_.CheckAtEnd();
  if (!Violated()) CheckAtEnd();
  Outcome outcome{.violation = world_.checks.violation(),
                  .operations = world_.checks.operations.size() + world_.checks.reads,
                  .reads = world_.checks.reads,
                  .changes = subscribers_.delivered(),
                  .messages = subscribers_.messages(),
                  .jobs = world_.checks.jobs.delivered(),
                  .recipe_jobs = recipe_clients_.jobs(),
                  .grants = recipe_clients_.grants(),
                  .transactions = world_.transactions,
                  .transactions_repeated = world_.transactions_repeated,
                  .pipelined_batches = world_.pipelined_batches,
                  .promotions = world_.checks.promotions,
                  .dropped = world_.checks.writes.dropped(),
                  .full_syncs = world_.full_syncs,
                  .resumed_syncs = world_.resumed_syncs,
                  .rewinds = world_.rewinds,
                  .changes_of_members = changes_made_,
                  .faults = world_.faults,
                  .digest = world_.trace.digest()};
  for (const Operation& op : world_.checks.operations) outcome.acknowledged += op.acked ? 1 : 0;
  return outcome;
}

void Simulation::RunFor(absl::Duration d) {
  world_.scheduler.RunUntil(world_.scheduler.now() + d, [this] { return Violated(); });
}

// --- What goes wrong

// Picks a process, the master more often: everything depends on it.
Process& Simulation::Any() {
  Process* const master = Master();
  if (master != nullptr && world_.random.Uniform(4) == 0) return *master;
  return *processes_[world_.random.Uniform(processes_.size())];
}

Process* Simulation::Master() {
  Process* master = nullptr;
  for (const auto& process : processes_) {
    if (process->alive() && process->member().core().is_master() &&
        (master == nullptr ||
         process->member().core().master_epoch() > master->member().core().master_epoch())) {
      master = process.get();
    }
  }
  return master;
}

void Simulation::PlanFaults() {
  absl::Duration pause = world_.random.Between(absl::Milliseconds(40), absl::Milliseconds(300));
  if (storm_ > 0) {
    --storm_;
    pause = world_.random.Between(absl::Milliseconds(1), absl::Milliseconds(40));
  } else if (world_.profile.storms && world_.random.Uniform(6) == 0) {
    storm_ = static_cast<int>(2 + world_.random.Uniform(8));
  }
  world_.scheduler.After(pause, [this] {
    if (world_.calm) return;
    InjectFault(Any(), /*may_heal=*/true);
    PlanFaults();
  });
}

void Simulation::AimAt(const std::string& recovery, int machine) {
  // Less often for a start, or a node would hardly ever stay up.
  if (!world_.Bad(recovery == "start" ? 8 : 2)) return;
  const absl::Duration delay = world_.random.Between({}, 4 * world_.profile.delay_max);
  world_.scheduler.After(delay, [this, recovery, machine] {
    if (world_.calm) return;
    Process* const master = Master();
    Process& victim = master != nullptr && world_.random.Uniform(2) == 0
                          ? *master
                          : *processes_[static_cast<size_t>(machine)];
    world_.Fault("aimed_at_" + recovery, victim.name());
    InjectFault(victim, /*may_heal=*/false);
  });
}

void Simulation::InjectFault(Process& process, bool may_heal) {
  const FaultProfile& profile = world_.profile;
  if (process.alive() && !process.paused())
    world_.checks.Fail(WholeBatches::Check(process.engine()));
  std::vector<std::function<void()>> kinds;
  const auto may = [&](bool has, std::function<void()> what) {
    if (has) kinds.push_back(std::move(what));
  };
  for (int i = 0; i < 3; ++i) may(may_heal, [&] { Recover(process); });
  may(may_heal, [&] { world_.network.Mend(); });
  may(profile.kills, [&] { Stop(process, /*power=*/false); });
  may(profile.power_cuts, [&] { Stop(process, /*power=*/true); });
  may(profile.power_cuts && (profile.power_cut_everywhere || world_.random.Uniform(4) == 0),
      [&] { CutPowerOfMany(); });
  may(profile.relapses && !profile.memory_only, [&] { Relapse(process); });
  may(profile.pauses, [&] { Pause(process); });
  for (int i = 0; i < 2; ++i)
    may(profile.partitions || profile.one_way_cuts, [&] { Partition(process); });
  may(profile.black_holes, [&] {
    world_.Fault("black_hole", process.name());
    world_.network.DropLargePackets(process.machine());
  });
  may(profile.broken_streams, [&] {
    if (world_.streams.BreakOne()) world_.Fault("broken_stream", "*");
  });
  may(profile.wrong_clocks, [&] {
    world_.Fault("clock_jump", process.name());
    process.JumpClock(world_.random.Between(-absl::Seconds(5), absl::Seconds(5)));
  });
  may(profile.failing_disks && process.alive(), [&] { FailDisk(process); });
  may(profile.rogue_leaders, [&] {
    for (uint64_t n = 1 + world_.random.Uniform(3); n > 0; --n) rogue_leaders_.Start();
  });
  may(profile.handovers && process.alive(), [&] { HandOver(process); });
  may(profile.handovers && process.alive(), [&] { HandOver(process); });
  may(profile.witnesses > 0,
      [&] { witnesses_[world_.random.Uniform(witnesses_.size())].InjectFault(); });
  may(profile.witnesses > 1, [&] {
    world_.Fault("witnesses_cut_off", process.name());
    for (VirtualWitness& witness : witnesses_) witness.Lose(process.machine());
  });
  may((profile.takeovers() || profile.mixed_modes) && process.alive() && !process.reader() &&
          world_.random.Uniform(4) == 0,
      [&] {
        world_.Fault("takeover_call", process.name());
        process.monitor().TakeOver(process.clock().Mono() + kChangeTimeout);
      });
  may(profile.bursts, [&] {
    world_.Fault("burst", "*");
    clients_.Burst(100);
  });
  kinds[world_.random.Uniform(kinds.size())]();
}

// Starts a dead process, or stops one whose disk has failed.
void Simulation::Recover(Process& process) {
  if (!process.alive()) process.Start();
  if (process.disk_failed()) Stop(process, /*power=*/false);
}

void Simulation::Relapse(Process& process) {
  if (process.alive()) process.Kill("relapse");
  process.Start();
  world_.scheduler.After(world_.random.Between(absl::Milliseconds(20), absl::Milliseconds(200)),
                         [this, &process] {
                           if (world_.calm) return;
                           process.CutPower(/*loses_all=*/true);
                           process.Start();
                         });
}

void Simulation::Pause(Process& process) {
  if (!process.alive() || process.paused()) return;
  world_.Fault("pause", process.name());
  process.Pause();
  world_.scheduler.After(world_.random.Between(absl::Milliseconds(50), absl::Milliseconds(2500)),
                         [&process] { process.Resume(); });
}

void Simulation::FailDisk(Process& process) {
  const bool full = world_.random.Uniform(2) == 0;
  world_.Fault(full ? "full_disk" : "failing_disk", process.name());
  process.FailDisk(
      full ? absl::ResourceExhaustedError("full") : absl::InternalError("input/output error"),
      /*only_syncs=*/world_.random.Uniform(2) == 0);
}

// As NodeParts::LeaveGroup. Here nodes with a disk give up their votes, too, so that more runs do.
void Simulation::Close(Process& process, MonoTime deadline) {
  world_.Fault("close", process.name());
  if (AwaitsRemoval(process)) {
    world_.Fault("leave", process.name());
    process.member().SetLeaving(true);
  }
  process.monitor().AskFailover({}, deadline, /*leaving=*/true, [=, this, &process](const auto&) {
    process.Post({}, [=, this, &process] { StopOnceRemoved(process, deadline); });
  });
}

void Simulation::StopOnceRemoved(Process& process, MonoTime deadline) {
  const bool leaving = process.member().core().options().leaving;
  if (leaving && AwaitsRemoval(process) && process.clock().Mono() < deadline)
    return process.Post(absl::Milliseconds(10),
                        [=, this, &process] { StopOnceRemoved(process, deadline); });
  if (!world_.calm) Stop(process, /*power=*/false);
  // A process that the run cannot spare goes on.
  if (process.alive()) process.member().SetLeaving(false);
}

// In one of the ways in which an application can cause it.
void Simulation::HandOver(Process& process) {
  const MonoTime deadline = process.clock().Mono() + kChangeTimeout;
  switch (world_.random.Uniform(4)) {
    case 0:
      world_.Fault("health", process.name());
      process.member().SetApplicationHealthy(!process.member().view().application_healthy);
      return process.monitor().MemberChanged();
    case 1:
      return Close(process, deadline);
    default:
      world_.Fault("failover_call", process.name());
      process.monitor().AskFailover(world_.random.Uniform(2) == 0 ? "" : Any().name(), deadline,
                                    /*leaving=*/false, [](const absl::Status&) {});
  }
}

// Cuts the power of all machines, or of some, which may or may not be a quorum.
void Simulation::CutPowerOfMany() {
  const bool all = world_.random.Uniform(2) == 0;
  for (const auto& each : processes_) {
    if (!all && world_.random.Uniform(3) == 0) continue;
    Stop(*each, /*power=*/true);
    if (!world_.profile.power_cut_everywhere) continue;
    world_.scheduler.After(world_.random.Between({}, absl::Milliseconds(300)),
                           [this, process = each.get()] {
                             if (!world_.calm) process->Start();
                           });
  }
}

void Simulation::Partition(const Process& process) {
  const bool one_way =
      world_.profile.one_way_cuts && (!world_.profile.partitions || world_.random.Uniform(2) == 0);
  if (world_.random.Uniform(2) == 0) return CutOff(process.machine(), one_way);
  world_.Fault(one_way ? "one_way_cut" : "partition", "*");
  const auto n = static_cast<int>(processes_.size());
  // Bit i is the side of machine i, so any partition is possible.
  const uint64_t sides = world_.random.Next();
  for (int from = 0; from < n; ++from) {
    for (int to = 0; to < n; ++to) {
      if (one_way ? world_.random.Uniform(4) == 0 : ((sides >> from) & 1) != ((sides >> to) & 1)) {
        if (from != to) world_.network.Cut(from, to);
      }
    }
  }
}

// Cuts one machine off from all others. `one_way`: either nobody hears it, or it hears nobody.
void Simulation::CutOff(int machine, bool one_way) {
  world_.Fault(one_way ? "one_way_cut_off" : "cut_off",
               processes_[static_cast<size_t>(machine)]->name());
  const bool mute = !one_way || world_.random.Uniform(3) > 0;
  const bool deaf = !one_way || !mute;
  for (const auto& process : processes_) {
    const int other = process->machine();
    if (other == machine) continue;
    if (mute) world_.network.Cut(machine, other);
    if (deaf) world_.network.Cut(other, machine);
  }
}

void Simulation::Stop(Process& process, bool power) {
  const FaultProfile& profile = world_.profile;
  if (profile.memory_only && !MayWipe(process)) return;
  if (power) {
    process.CutPower();
  } else {
    process.Kill("kill");
  }
  if (profile.moves && !process.reader()) Move(process);
  if (profile.memory_only || (profile.wipes && world_.random.Uniform(3) == 0 && MayWipe(process))) {
    process.Wipe();
    if (WipedMembers() > (profile.members - 1) / 2) world_.majority_wiped = true;
  }
}

void Simulation::Move(const Process& process) {
  world_.Fault("move", process.name());
  world_.network.Move(process.machine());
  if (const Process& other = Any(); !other.alive() && !other.reader())
    world_.network.SwapAddresses(process.machine(), other.machine());
}

int Simulation::WipedMembers() const {
  int wiped = 0;
  for (const auto& each : processes_) wiped += each->wiped() ? 1 : 0;
  return wiped;
}

// Whether the others have every record that a quorum holds; with wipes_of_many, whether one of them
// has any.
bool Simulation::MayWipe(const Process& process) const {
  if (process.reader()) return true;
  if (process.wiped()) return false;
  const int n = world_.profile.members;
  if (!world_.profile.wipes_of_many) return WipedMembers() < n - (n / 2 + 1);
  return std::ranges::any_of(processes_, [&](const auto& other) {
    return other.get() != &process && !other->reader() && !other->wiped() && other->alive() &&
           other->member().view().configuration.version > 0;
  });
}

// Now and then members that lost their directory are replaced, as an operator would do it. In the
// healing phase the group must do that by itself.
void Simulation::PlanReplacements() {
  world_.scheduler.After(world_.random.Between(absl::Milliseconds(100), absl::Milliseconds(800)),
                         [this] {
                           for (const auto& process : processes_) {
                             if (process->wiped() && process->alive()) Replace(*process);
                           }
                           PlanReplacements();
                         });
}

void Simulation::Replace(Process& wiped) {
  Process* const master = Master();
  if (master == nullptr || master->paused()) return;
  const replication::ReplicationCore& core = master->member().core();
  const replication::Configuration& members = core.configuration();
  const bool committed =
      core.commit() > 0 && core.commit() >= core.state().configurations.newest_index();
  if (committed && !members.joint() && members.Find(wiped.member().core().state().id) != nullptr) {
    world_.Fault("replacement", wiped.name());
    return wiped.TakeBack();
  }
  if (world_.calm) return;
  ChangeMembers(*master, replication::ChangeRequest::Kind::kReplace, wiped.name());
}

void Simulation::PlanChanges() {
  world_.scheduler.After(world_.random.Between(absl::Milliseconds(100), absl::Milliseconds(800)),
                         [this] {
                           RemoveOrTakeBack();
                           PlanChanges();
                         });
}

// At most one member is removed at a time, and at the end all are back.
void Simulation::RemoveOrTakeBack() {
  Process* const master = Master();
  if (master == nullptr || master->paused()) return;
  const replication::Configuration members = master->member().core().configuration();
  if (members.version == 0 || members.joint()) return;
  for (const auto& process : processes_) {
    if (!process->reader() && members.Find(process->name()) == nullptr)
      return ChangeMembers(*master, replication::ChangeRequest::Kind::kAddMember, process->name());
  }
  // An earlier removal may still wait in an inbox, until its deadline.
  const MonoTime now = world_.scheduler.now();
  if (world_.calm || now < last_removal_ + 2 * kChangeTimeout) return;
  last_removal_ = now;
  ChangeMembers(*master, replication::ChangeRequest::Kind::kRemove, Any().name());
}

// Adds the read replicas that the group has not recorded.
void Simulation::PlanReaders() {
  world_.scheduler.After(
      world_.random.Between(absl::Milliseconds(100), absl::Milliseconds(800)), [this] {
        Process* const master = Master();
        for (const auto& process : processes_) {
          if (master == nullptr || master->paused() || process->IsRecordedBy(*master)) continue;
          ChangeMembers(*master, replication::ChangeRequest::Kind::kAddReader, process->name());
          break;
        }
        PlanReaders();
      });
}

void Simulation::ChangeMembers(Process& master, replication::ChangeRequest::Kind kind,
                               const std::string& name) {
  world_.Fault("change_of_members", master.name());
  if (world_.calm) world_.Operate("node_not_added", name);
  const replication::ChangeRequest request{.kind = kind, .name = name, .newcomer = name};
  world_.trace.Say(master.name(), replication::ToString(request));
  master.member().ChangeMembers(
      request, master.clock().Mono() + kChangeTimeout,
      [this](const absl::Status& made) { changes_made_ += made.ok() ? 1 : 0; });
}

// --- The healing phase

void Simulation::Heal() {
  world_.trace.Say("*", "healing begins");
  world_.calm = true;
  world_.network.Mend();
  world_.network.Calm();
  for (const auto& process : processes_) process->MendDisk();
  clients_.Stop();
  if (!witnesses_.empty())
    RunFor(5 * world_.profile.down_after);  // until their orders have expired
  // If all nodes have moved, only an operator can tell a witness where they are.
  for (VirtualWitness& witness : witnesses_) {
    if (!world_.profile.moves || witness.KnowsAnAddress()) continue;
    world_.Operate("all_nodes_moved", "*");
    witness.Restart();
  }
  Healing(world_, processes_, clients_).Run();
}

void Simulation::CheckAtEnd() {
  for (const auto& process : processes_) {
    // By now all dropped writes are settled and reported, or never will be.
    process->CheckData();
    world_.checks.Fail(WholeBatches::Check(process->engine()));
  }
  RunFor(absl::Seconds(1));
  for (const auto& process : processes_) {
    if (!process->alive() || !process->member().core().is_settled_master()) continue;
    subscribers_.CheckAtEnd(process->member().branch());
    world_.checks.CheckAtEnd(process->member().branch());
    return recipe_clients_.CheckAtEnd(*process);
  }
  world_.checks.Fail("5: the master that had settled is gone");
}

}  // namespace vigil::simulation
