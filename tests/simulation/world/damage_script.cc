// The script "damage". Bits flip in the value of "probe", which only the script itself writes.
#include <algorithm>
#include <iterator>
#include <string>
#include <vector>

#include "sentinel/failover/rejoin.h"
#include "tests/simulation/checks/convergence.h"
#include "tests/simulation/world/scripts.h"
#include "tests/support/damage.h"

namespace vigil::simulation {
namespace {

constexpr char kKey[] = "probe";

const CheckReport& ReportOf(Process& node) {
  return node.member().core().replica().self_check().report();
}

std::string ValueOn(Process& node) {
  return node.engine().Get(kKey).value_or(engine::Entry{}).value;
}

}  // namespace

void Scripts::Damage(Process& master) {
  if (!AddReaders(master)) return;
  world_.damaged = true;
  if (DamageAMinority() && DamageAMinority() && DamageAMajority() && CopyDamage() &&
      (world_.profile.memory_only || DamageFiles()))
    world_.damaged = false;
}

// All have the same value, and know it.
bool Scripts::AwaitHealthyCopies() {
  return Await("damage: the copies never become equal", [&] {
    return std::ranges::all_of(All(), [&](Process* node) {
      const replication::MemberView view = node->member().view();
      return view.formed && view.exact && !view.damaged &&
             (view.linked || view.role == replication::Role::kMaster) && !ValueOn(*node).empty() &&
             ValueOn(*node) == ValueOn(*All()[0]) && DifferingCopies(ReportOf(*node)).empty() &&
             !node->member().core().state().unverified;
    });
  });
}

// The damage may reach the disk, and another member may die during the repair.
bool Scripts::DamageAMinority() {
  Process* const master = AwaitWrite(All());
  RunFor(world_.profile.down_after);
  if (master == nullptr || !AwaitHealthyCopies()) return false;
  const std::string right = ValueOn(*master);
  Process& victim = *processes_[world_.random.Uniform(processes_.size())];
  world_.calm = false;
  world_.Fault("damaged_memory", victim.name());
  FlipBit(victim.engine(), kKey, 0);
  if (!world_.profile.memory_only && world_.random.Uniform(2) == 0) {
    victim.engine().Checkpoint().IgnoreError();
    victim.Kill("kill");
    victim.Start();
  }
  const uint64_t damaged_at = victim.engine().last_index();
  if (!Await("damage: it is not found", [&] {
        const CheckReport& report = ReportOf(victim);
        const auto copy = std::ranges::find(report.copies, victim.name(), &CopyReport::name);
        if (victim.member().view().damaged || ValueOn(victim) == right ||
            victim.member().core().replica().counters().repairs > 0)
          return true;
        if (report.index > damaged_at && copy->compared && !copy->differs)
          world_.checks.Fail("damage: a check has passed it by");
        return false;
      }))
    return false;
  if (!world_.profile.memory_only && world_.random.Uniform(2) == 0) {
    const auto repairs = [&] {
      return victim.member().core().replica().replacing() || ValueOn(victim) == right;
    };
    if (!Await("damage: no repair begins", repairs, absl::Milliseconds(1))) return false;
    world_.Fault("aimed_at_repair", victim.name());
    Process& other = After(victim, static_cast<int>(world_.random.Uniform(3)));
    other.Kill("kill");
    RunFor(world_.random.Between({}, 3 * world_.profile.down_after));
    other.Start();
  }
  RunFor(world_.profile.down_after);
  world_.calm = true;  // a sync that breaks all the time never catches up
  if (!AwaitHealthyCopies()) return false;
  if (ValueOn(victim) != right) world_.checks.Fail("damage: it has spread");
  return true;
}

// Each in its own way. Only a write of the key mends that.
bool Scripts::DamageAMajority() {
  Process* const master = AwaitWrite(All());
  RunFor(world_.profile.down_after);
  if (master == nullptr || !AwaitHealthyCopies()) return false;
  // Between two checks: one that has seen only a part of the damage has a majority.
  const uint64_t checked_at = ReportOf(*master).index;
  if (!Await("damage: the checks have ended",
             [&] { return ReportOf(*master).index != checked_at; }))
    return false;
  const uint64_t full_syncs = world_.full_syncs;
  const int first = static_cast<int>(world_.random.Uniform(processes_.size()));
  Side victims;
  for (int i = 0; i <= world_.profile.members / 2; ++i)
    victims.push_back(&After(*master, first + i));
  std::ranges::copy_if(All(), std::back_inserter(victims), &Process::reader);
  for (int bit = 0; Process * victim : victims) {
    world_.Fault("damaged_majority", victim->name());
    FlipBit(victim->engine(), kKey, bit++);
  }
  if (!Await("damage: no alarm names the key", [&] {
        return ReportOf(*master).keys == std::vector<DifferingKey>{{0, kKey}};
      }))
    return false;
  RunFor(3 * world_.profile.check_period);
  if (world_.full_syncs != full_syncs)
    world_.checks.Fail("damage: data are overwritten without a majority");
  if (DifferingCopies(ReportOf(*master)).empty())
    world_.checks.Fail("damage: the alarm has ended by itself");
  return AwaitWrite(All()) != nullptr && AwaitHealthyCopies();
}

// A replica copies a damaged master before any check. The two must not outvote a sound member.
bool Scripts::CopyDamage() {
  Process* const master = AwaitWrite(All());
  RunFor(world_.profile.down_after);
  if (master == nullptr || !AwaitHealthyCopies()) return false;
  const std::string right = ValueOn(*master);
  world_.Fault("copied_damage", master->name());
  FlipBit(master->engine(), kKey, 0);
  Wipe({&After(*master, 1)});
  RunFor(8 * world_.profile.check_period);
  if (std::ranges::none_of(All(), [&](Process* node) { return ValueOn(*node) == right; }))
    world_.checks.Fail("damage: a copy of it has outvoted the sound data");
  return AwaitWrite(All()) != nullptr && AwaitHealthyCopies();
}

// A node that cannot open its directory asks the others whether it may do without it.
bool Scripts::DamageFiles() {
  const auto may_rejoin = [&](Process& node) {
    std::vector<replication::MemberView> views;
    for (Process* each : All()) {
      if (each->alive()) views.push_back(each->member().view());
    }
    return sentinel::HasQuorumWithout(node.name(), views);
  };
  Process* const master = AwaitWrite(All());
  if (master == nullptr) return false;
  const int first = static_cast<int>(world_.random.Uniform(processes_.size()));
  Side down;
  for (int i = 0; i <= world_.profile.members / 2; ++i) down.push_back(&After(*master, first + i));
  for (Process* each : down) each->Kill("damaged_files");
  RunFor(world_.random.Between({}, 3 * world_.profile.down_after));
  Process& victim = *down.back();
  if (may_rejoin(victim)) world_.checks.Fail("damage: a directory is given up without a quorum");
  for (Process* each : down) {
    if (each != &victim) each->Start();
  }
  if (!Await("damage: a node never rejoins", [&] { return may_rejoin(victim); })) return false;
  Wipe({&victim});
  return AwaitHealthyCopies();
}

}  // namespace vigil::simulation
