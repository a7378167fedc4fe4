// The scripts "founder_returns" and "scale_down": groups that grow and shrink.
#include "tests/simulation/checks/convergence.h"
#include "tests/simulation/world/scripts.h"

namespace vigil::simulation {

// The founder gives no vote until it has `join`, or runs version 0.7. Then the others become members.
bool Scripts::GrowFrom(Process& founder) {
  RunFor(5 * world_.profile.down_after);
  const bool is_added = !world_.profile.autopilot && TryToAdd(founder, "b");
  if (is_added || founder.member().core().configuration().size() > 1) {
    world_.checks.Fail("1: a founder without join gives another node a vote");
    return false;
  }
  founder.Kill("restart");
  founder.grows_without_join = world_.random.Uniform(2) == 0;
  if (!founder.grows_without_join) founder.Rejoin();
  founder.Start();
  if (AwaitWrite({&founder}) == nullptr) return false;
  for (Process* each : All()) {
    if (each != &founder && !world_.profile.autopilot && !AddMember(founder, each->name()))
      return false;
  }
  const Convergence group(processes_, world_.profile);
  return Await("5: the group does not grow", [&] { return group.IsLevel(); });
}

// The group grows from one member. That founder returns without its directory and without `join`,
// before or after a failover. It must rejoin the group, and never be master of other data. In half of
// the runs it also restarts in the middle of that.
void Scripts::ReturnAsFounder(Process& founder) {
  if (!GrowFrom(founder)) return;
  const Lineage lineage = founder.member().view().lineage;
  founder.Kill("kill");
  founder.Wipe();
  RunFor(world_.random.Between({}, 2 * world_.profile.down_after));
  founder.Start();
  const auto has_data = [&] { return bool{founder.member().view().lineage}; };
  if (!Await("5: no group claims its founder", has_data, absl::Microseconds(100))) return;
  if (founder.member().view().lineage != lineage)
    return world_.checks.Fail("1: a founder that has lost its data founds a second group");
  if (world_.profile.members > 2 && world_.random.Uniform(2) == 0) {
    RunFor(world_.random.Between({}, absl::Milliseconds(3)));
    founder.Kill("kill");
    Isolate({&founder});
    founder.Start();
    RunFor(15 * world_.profile.down_after);
    if (founder.member().view().role == replication::Role::kMaster)
      return world_.checks.Fail("1: a founder that was claimed makes itself master");
    Isolate({});
  }
  const Convergence group(processes_, world_.profile);
  if (Await("5: the founder does not rejoin", [&] { return group.IsLevel(); })) founder.TakeBack();
}

// Six nodes with three votes restart in turn, so that spares take the votes. Then the last three stop
// together, and the first three must go on.
void Scripts::ScaleDown() {
  const Convergence group(processes_, world_.profile);
  const auto settle = [&] {
    RunFor(10 * world_.profile.down_after);
    return Await("5: the votes do not settle", [&] { return group.IsLevel(); });
  };
  for (Process* each : All()) {
    if (!settle()) return;
    each->Kill("restart");
    RunFor(world_.random.Between({}, 8 * world_.profile.down_after));
    each->Start();
  }
  if (!settle()) return;
  Side first = All();
  for (; first.size() > 3; first.pop_back()) first.back()->Kill("kill");
  AwaitWrite(first);
}

}  // namespace vigil::simulation
