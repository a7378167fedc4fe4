#include "tests/simulation/world/healing.h"

#include <algorithm>
#include <bit>
#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/command/requests.h"
#include "tests/simulation/checks/convergence.h"
#include "tests/support/collections/forest.h"

namespace vigil::simulation {
namespace {

// Elections, back-offs, full syncs and the last slow write of a disk take far less than this.
constexpr absl::Duration kHealing = absl::Seconds(30);
// In a group that has healed, no connection that died earlier may delay a write for longer.
constexpr absl::Duration kWritesResume = absl::Seconds(5);
constexpr absl::Duration kLook = absl::Milliseconds(100);
// Until every sentinel knows who is up, or a group has elected a master.
constexpr absl::Duration kSettling = absl::Seconds(2);

}  // namespace

void Healing::Run() {
  if (world_.profile.majority_is_lost && !world_.profile.memory_only) {
    LoseAMajority();
  } else if (world_.profile.minority_stays_down) {
    HealWithoutAMinority();
  }
  down_ = 0;
  const Convergence group(processes_, world_.profile);
  const auto await_level = [&] {
    return Await("5: no settled master, or not all replicas level", [&] {
      Operate();
      return group.IsLevel();
    });
  };
  if (!await_level() || !AwaitWrite() || !AwaitForwardedWrites() || !await_level()) return;
  if (!Master()->member().branch().Holds(written_))
    world_.checks.Fail("3: the write of the healed group is gone");
  if (!world_.profile.collections) return;
  Await("5: dead pages remain", [&] {
    return group.IsLevel() && engine::Forest(engine::CellsOf(Master()->engine())).orphans == 0;
  });
}

// --- A minority stays down

void Healing::HealWithoutAMinority() {
  const int members = world_.profile.members;
  if (members < 3 || world_.profile.changes) return;
  if (world_.profile.memory_only) {
    // Each death is a wipe: only those stay down that are.
    for (const auto& process : processes_) {
      if (!process->alive() && !process->reader()) down_ |= Machines{1} << process->machine();
    }
  } else {
    KeepDown((members - 1) / 2);
  }
  StartTheOthers();
  if (down_ == 0 || !OthersMustHeal()) return;
  world_.Fault("minority_stays_down", "*");
  AwaitWrite();
}

bool Healing::OthersMustHeal() const {
  const FaultProfile& profile = world_.profile;
  int up = 0;
  int with_data = 0;
  int intact = 0;
  int formed = 0;
  for (const auto& process : processes_) {
    if (process->reader() || IsDown(*process)) continue;
    ++up;
    const replication::MemberView view = process->member().view();
    if (view.configuration.version == 0) continue;
    ++with_data;
    if (process->wiped() || world_.majority_wiped) continue;
    if (view.formed) ++formed;
    if (!view.lacks_configuration) ++intact;
  }
  const int majority = profile.members / 2 + 1;
  if (!profile.unclean_elections) return formed >= majority;
  if (profile.memory_only) return up >= majority && with_data > 0;
  return std::max(formed, intact) >= majority;
}

// --- A majority is lost

void Healing::LoseAMajority() {
  const int members = world_.profile.members;
  const int survivors = 1 + static_cast<int>(world_.random.Uniform(members / 2));
  // min_replicas_to_write would refuse every write of too few survivors.
  if (survivors <= world_.profile.min_replicas_to_write) return;
  KeepDown(members - survivors);
  RunFor(kSettling);
  if (!Recover()) return;
  world_.Fault("majority_is_lost", "*");
  if (AwaitWrite()) BringBackTheLost();
}

// False: no survivor can do it.
bool Healing::Recover() {
  for (const auto& process : processes_) {
    if (IsDown(*process) || !process->alive()) continue;
    const auto plan = process->monitor().status().recovery;
    if (!plan.ok()) continue;
    world_.Operate("majority_lost", process->name());
    recovered_ = true;
    world_.checks.OnGivenUp(down_);
    process->monitor().Recover({plan->survivors, kHealing});
    return Await("5: a forced recovery does not end",
                 [&] { return process->monitor().status().recovered > plan->previous; });
  }
  return false;
}

void Healing::BringBackTheLost() {
  for (const auto& lost : processes_) {
    if (!IsDown(*lost)) continue;
    for (const auto& other : processes_) {
      if (IsDown(*other)) continue;
      world_.network.Cut(lost->machine(), other->machine());
      world_.network.Cut(other->machine(), lost->machine());
    }
  }
  // Each restart gives them a higher epoch, if they can elect a master.
  for (uint64_t starts = 1 + world_.random.Uniform(3); starts > 0; --starts) {
    for (const auto& lost : processes_) {
      if (!IsDown(*lost)) continue;
      lost->Kill("restart");
      lost->Start();
    }
    RunFor(kSettling);
  }
  if (!Await("5: the recovered group has no master", [&] { return Master(); })) return;
  const replication::MemberView master = Master()->member().view();
  // Those that can tell that the master is of their group.
  std::vector<Process*> expelled;
  // One that was wiped is a newcomer, and its promise may demand a new epoch (topology.h).
  bool needs_epoch = false;
  for (const auto& lost : processes_) {
    if (!IsDown(*lost)) continue;
    const replication::MemberView view = lost->member().view();
    needs_epoch |= !view.configuration.Names(view.id) && view.promise > master.epoch;
    if (view.configuration.Names(view.id) && view.configuration.Names(master.id)) {
      expelled.push_back(lost.get());
    }
  }
  // At first the lost members reach only the surviving replicas, which cannot expel them.
  world_.network.Mend();
  for (const auto& lost : processes_) {
    if (!IsDown(*lost)) continue;
    world_.network.Cut(lost->machine(), Master()->machine());
    world_.network.Cut(Master()->machine(), lost->machine());
  }
  RunFor(kSettling);
  world_.network.Mend();
  RunFor(kSettling);
  for (Process* lost : expelled) {
    if (!lost->member().view().old_copy)
      world_.checks.Fail("5: a lost member has returned, and is not refused");
  }
  if (Master() == nullptr || (Master()->member().view().epoch != master.epoch && !needs_epoch) ||
      !Master()->member().branch().Holds(written_)) {
    world_.checks.Fail("5: lost members have disturbed the recovered group");
  }
  for (const auto& lost : processes_) {
    if (!IsDown(*lost)) continue;
    world_.Operate("expelled_node", lost->name());
    lost->Kill("restart");
    lost->Wipe();
  }
}

// --- The operator

void Healing::Operate() {
  for (const auto& process : processes_) {
    if (!process->alive()) return;
    if (!recovered_ || !process->member().view().old_copy) continue;
    world_.Operate("expelled_node", process->name());
    process->Kill("restart");
    return process->Wipe();
  }
  // Only a majority is waited for: for its directories, or for the operator's word if it was opened
  // with `join`.
  const FaultProfile& profile = world_.profile;
  if (world_.majority_wiped && !profile.unclean_elections &&
      (!profile.memory_only || profile.rejoins) &&
      processes_[0]->monitor().status().unavailable_reason.starts_with(
          profile.memory_only ? "waiting for Recover" : "waiting for the lost data_dir")) {
    Recover();
  }
  Process* const master = Master();
  if (master == nullptr) return;
  // A read replica may be all that is left of a first master, and the group has begun anew.
  for (const auto& process : processes_) {
    const Lineage own = process->member().view().lineage;
    if (!process->reader() || !own || own == master->member().view().lineage) continue;
    world_.Operate("data_of_another_group", process->name());
    process->Kill("restart");
    return process->Wipe();
  }
  if (!recovered_) return;
  for (const auto& process : processes_) {
    if (process->reader() || master->member().core().configuration().Find(process->name()))
      continue;
    world_.Operate("node_not_added", process->name());
    return master->member().ChangeMembers(
        {.kind = replication::ChangeRequest::Kind::kAddMember, .name = process->name()},
        master->clock().Mono() + kSettling, [](const absl::Status&) {});
  }
}

// --- Tools

void Healing::KeepDown(int members) {
  while (std::popcount(down_) < members) {
    Process& process = *processes_[world_.random.Uniform(world_.profile.members)];
    process.Kill("kill");
    down_ |= Machines{1} << process.machine();
  }
}

void Healing::StartTheOthers() {
  for (const auto& process : processes_) {
    if (IsDown(*process)) continue;
    if (process->disk_failed()) {
      world_.Operate("failed_disk", process->name());
      process->Kill("restart");
    }
    if (!process->alive()) process->Start();
    process->Resume();
    if (process->alive()) process->member().SetApplicationHealthy(true);
  }
}

void Healing::RunFor(absl::Duration d) {
  for (; d > absl::ZeroDuration(); d -= kLook) {
    StartTheOthers();
    world_.scheduler.RunUntil(world_.scheduler.now() + kLook,
                              [this] { return !world_.checks.violation().empty(); });
  }
}

bool Healing::Await(const char* otherwise, absl::FunctionRef<bool()> done) {
  const MonoTime end = world_.scheduler.now() + kHealing;
  while (world_.scheduler.now() < end) {
    RunFor(kLook);
    if (!world_.checks.violation().empty()) return false;
    if (done()) return true;
  }
  world_.checks.Fail(otherwise);
  return false;
}

bool Healing::AwaitWrite() {
  std::vector<const Operation*> tried;
  return Await("5: no write is acknowledged", [&] {
    for (const Operation* op : tried) {
      if (!op->acked) continue;
      written_ = op->at;
      return true;
    }
    Process* const master = Master();
    if (const Operation* op = master ? clients_.Probe(*master) : nullptr) tried.push_back(op);
    return false;
  });
}

bool Healing::AwaitForwardedWrites() {
  // A write may end after this function has given up.
  const auto waiting = std::make_shared<size_t>(0);
  for (const auto& process : processes_) {
    if (!process->alive()) continue;
    ++*waiting;
    internal::Request request =
        internal::DeleteRequest("absent", {.ack = Ack::kMemory, .timeout = kWritesResume});
    const auto done = [&checks = world_.checks, waiting,
                       name = process->name()](const absl::StatusOr<ForwardReply>& reply) {
      --*waiting;
      if (!reply.ok())
        checks.Fail(absl::StrCat("5: ", name, " cannot write: ", reply.status().message()));
    };
    process->forwards().Write(request.command(), done);
  }
  return Await("5: a forwarded write does not end", [&] { return *waiting == 0; });
}

Process* Healing::Master() const {
  Process* master = nullptr;
  for (const auto& process : processes_) {
    if (IsDown(*process) || !process->alive()) continue;
    const replication::ReplicationCore& core = process->member().core();
    if (core.is_settled_master() &&
        (master == nullptr || core.master_epoch() > master->member().core().master_epoch())) {
      master = process.get();
    }
  }
  return master;
}

}  // namespace vigil::simulation
