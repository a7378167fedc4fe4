// Scripts in which a recovery meets a second fault, or must begin without a clear failure.
#include <algorithm>

#include "tests/simulation/checks/convergence.h"
#include "tests/simulation/world/scripts.h"

namespace vigil::simulation {

// Both replicas fall out of the log, with their memory nearly full. During their full syncs the
// master loses its data, or is cut off. What all three nodes had must survive that.
void Scripts::LoseMasterInSyncs(Process& master) {
  const Side replicas = {&After(master, 1), &After(master, 2)};
  const Position held_by_all = FillMemory(master);
  for (Process* each : replicas) each->Pause();
  RunFor(4 * world_.profile.down_after);
  OverfillLog(master);
  world_.streams.SetGap(absl::Milliseconds(2));
  for (Process* each : replicas) each->Resume();
  // The stream of each replica stops when its two data sets exceed the limit.
  Side syncing = replicas;
  const auto stop_if_full = [&](Process* replica) {
    const MemoryStatus memory = replica->engine().status().memory;
    const bool is_full = replica->engine().loading() ||
                         memory.used_bytes + memory.staging_bytes > memory.limit_bytes;
    if (is_full) world_.network.Cut(master.machine(), replica->machine());
    return is_full;
  };
  const auto all_are_full = [&] {
    std::erase_if(syncing, stop_if_full);
    return syncing.empty();
  };
  if (!Await("script: the full syncs do not fill the memory", all_are_full, absl::Milliseconds(1)))
    return;
  world_.streams.SetGap({});
  if (world_.random.Uniform(2) == 0) {
    Wipe({&master});
  } else {
    Isolate({&master});
    for (VirtualWitness& witness : witnesses_) witness.Lose(master.machine());
    const auto has_master = [&] {
      return std::ranges::any_of(
          replicas, [](Process* each) { return each->member().core().is_settled_master(); });
    };
    if (!Await("5: no replica is promoted", has_master)) return;
  }
  Merge(held_by_all);
}

// The only replica falls out of the log, with its memory nearly full. It must catch up by itself.
void Scripts::OutrunTheLastReplica(Process& master) {
  Process& replica = After(master, 1);
  const ReplicaCounters& counters = replica.member().core().replica().counters();
  FillMemory(master);
  const uint64_t syncs_before = counters.full_syncs;
  Isolate({&replica});
  RunFor(4 * world_.profile.down_after);
  OverfillLog(master);
  Isolate({});
  if (AwaitWrite(All()) != nullptr && counters.full_syncs == syncs_before)
    world_.checks.Fail("script: the replica has needed no full sync");
}

// First the master's large packets vanish, and then the disk of its successor is very slow. Each
// master answers every ping, and must be replaced all the same.
void Scripts::ReplaceGrayMasters(Process& master) {
  world_.Fault("black_hole", master.name());
  world_.network.DropLargePackets(master.machine());
  clients_.Overwrite(master);
  Side others = All();
  std::erase(others, &master);
  if (AwaitWrite(others) == nullptr) return;
  Process* const successor = Merge({});
  if (successor == nullptr) return;

  clients_.Stop();  // a forwarded write reaches the simulated disk in no time
  world_.Fault("slow_machine", successor->name());
  world_.slow_machine = successor->machine();
  Await("5: a master with a slow disk stays", [&] {
    clients_.Fill(*successor, 1);
    return !successor->member().core().is_master();
  });
  world_.slow_machine.reset();
}

Position Scripts::FillMemory(Process& master) {
  Await("script: the memory does not fill", [&] {
    clients_.Fill(master, 5);
    const MemoryStatus memory = master.engine().status().memory;
    return 3 * memory.used_bytes > 2 * memory.limit_bytes;
  });
  const Position filled = master.member().view().position;
  Await("5: a replica does not get the keys", [&] {
    return std::ranges::all_of(
        All(), [&](Process* each) { return each->member().branch().Holds(filled); });
  });
  return filled;
}

void Scripts::OverfillLog(Process& master) {
  const uint64_t last = master.engine().last_index();
  Await("script: the log does not overflow", [&] {
    for (int i = 0; i < 5; ++i) clients_.Overwrite(master);
    return !master.engine().ReadLog(last + 1, 1).ok();
  });
}

}  // namespace vigil::simulation
