// The runs of an Orchestrator whose replicas have a registry.
#include <algorithm>
#include <vector>

#include "tests/simulation/cache_nodes/orchestrator.h"

namespace vigil::simulation {
namespace {

constexpr absl::Duration kDefaultRegistryLease = absl::Seconds(20);
constexpr absl::Duration kShortestRegistryLease = absl::Seconds(5);

}  // namespace

void Orchestrator::RunWithRegistry() {
  if (OneIn(6)) {
    MoveToRegistry();
  } else {
    fleet_.discovery.registry = &fleet_.registry;
    fleet_.registry.faults.loses_answers = OneIn(3);
    const absl::Duration pace = AnyPace();
    for (size_t n = AnySize(); n > 0; --n) {
      fleet_.Start();
      RunFor(world_.random.Between({}, pace));
    }
    EndFaults();
    // A founder whose answer was lost recognises its claim, so nobody waits for a lease.
    Await(absl::Seconds(10), "the first replicas found no group at once",
          [&] { return std::ranges::any_of(fleet_.living(), &Pod::ready); });
    AwaitOneGroup();
  }
  constexpr void (Orchestrator::*kScenarios[])() = {&Orchestrator::Deploy,
                                                    &Orchestrator::PlayFaults,
                                                    &Orchestrator::PlayFaults,
                                                    &Orchestrator::CrashNewPods,
                                                    &Orchestrator::OutlastRegistryOutage,
                                                    &Orchestrator::CutMasterFromRegistry,
                                                    &Orchestrator::StartOnCopyOfRegistry,
                                                    &Orchestrator::RestartFromZero};
  if (ok()) (this->*kScenarios[world_.random.Uniform(std::size(kScenarios))])();
  if (ok()) OneIn(2) ? LoseGroup() : PlayFaults();
  // The lock may have a living holder, then a dead one, and a new group waits for its predecessor.
  if (const uint64_t grants = fleet_.state().grants(); ok() && OneIn(3))
    Await(absl::Minutes(2), "nobody gets the lock",
          [&] { return fleet_.state().grants() > grants; });
  // Replicas watch the registry while the lease is about to end, as it may be after a fault.
  const size_t swaps = fleet_.registry.swaps();
  Await(kDefaultRegistryLease / 2, "the group does not renew its lease",
        [&] { return fleet_.registry.swaps() > swaps; });
  if (!ok()) return;
  RunFor(absl::Seconds(3));
  if (fleet_.registry.connections() > 1) fleet_.Fail("a settled group holds several connections");
}

// The first roll-out adds the registry, and the second one removes the peers.
void Orchestrator::MoveToRegistry() {
  world_.Fault("move_to_registry", "*");
  for (size_t n = 1 + world_.random.Uniform(4); n > 0; --n) fleet_.Start();
  AwaitOneGroup();
  StoreEntries();
  fleet_.discovery.registry = &fleet_.registry;
  for (const bool has_peers : {true, false}) {
    fleet_.discovery.options.has_peers = has_peers;
    RollOut();
  }
  if (ok()) CheckEntries();
}

// Replaces each replica in turn. Some roll-outs rest for longer than a lease, as with a canary.
void Orchestrator::RollOut() {
  for (Pod* old : std::vector(fleet_.living())) {
    if (!ok()) return;
    const Pod& started = *fleet_.Start();
    Await(absl::Seconds(10), "a new replica does not join", [&] { return started.ready(); });
    for (int seconds = OneIn(8) ? 70 : 0; seconds > 0 && ok(); --seconds) {
      RunFor(absl::Seconds(1));
      if (!std::ranges::all_of(fleet_.Running(), &Pod::ready))
        fleet_.Fail("a replica loses its lease during a roll-out");
    }
    Close(*old);
  }
  AwaitOneGroup();
}

void Orchestrator::InjectRegistryFault() {
  VirtualRegistry::Faults& faults = fleet_.registry.faults;
  const uint64_t kind = world_.random.Uniform(9);
  if (kind < 2) {
    world_.Fault("slow_registry", "*");
    faults.delay_max = world_.random.Between({}, 2 * RegistryCall::kTimeout);
  } else if (kind < 4) {
    faults.loses_answers = true;
  } else if (kind < 7) {
    world_.Fault("registry_away_for_some", "*");
    for (const Pod* pod : SomePods()) faults.away_for.insert(pod->machine());
  } else if (kind < 8) {
    world_.Fault("registry_away", "*");
    faults.is_away = true;
  } else {
    // This breaks the assumption of the design, so there may be two groups until they merge.
    world_.Fault("registry_set_back", "*");
    fleet_.clients().OnMisled();
    fleet_.state().OnRegistrySetBack();
    fleet_.registry.SetBack();
    // The group notices only at its next renewal.
    RunFor(kDefaultRegistryLease / 4);
  }
}

// The group keeps its entries, although a new replica has watched the value since before the outage.
void Orchestrator::OutlastRegistryOutage() {
  StoreEntries();
  if (!ok()) return;
  const Lineage lineage = fleet_.living().front()->lineage();
  const int machine = fleet_.Start()->machine();
  for (const Pod* pod : fleet_.living()) world_.network.RejectQuestions(machine, pod->machine());
  RunFor(absl::Seconds(2));
  world_.Fault("registry_outage", "*");
  fleet_.registry.faults.is_away = true;
  RunFor(world_.random.Between(kDefaultRegistryLease * 1.2, kDefaultRegistryLease * 3));
  if (std::ranges::any_of(fleet_.living(), &Pod::ready))
    fleet_.Fail("a replica is ready without a lease");
  EndFaults();
  AwaitOneGroup();
  if (ok() && fleet_.living().front()->lineage() != lineage)
    fleet_.Fail("an outage of the registry has ended the group");
  if (ok()) CheckEntries();
}

void Orchestrator::CutMasterFromRegistry() {
  StoreEntries();
  if (!ok() || fleet_.living().size() < 2) return;
  const Pod& master = *Master();
  world_.Fault("master_lacks_registry", master.node().name());
  fleet_.registry.faults.away_for.insert(master.machine());
  // The only voter cannot hand over, so the other replica founds a new group.
  const bool has_successor = master.node().member().core().configuration().size() > 1;
  RunFor(has_successor ? absl::ZeroDuration() : absl::Seconds(45));
  if (!has_successor && std::ranges::none_of(fleet_.living(), &Pod::ready))
    fleet_.Fail("no group has a lease, although a replica reaches the registry");
  for (int seconds = 0; seconds < 30 && has_successor && ok(); ++seconds) {
    RunFor(absl::Seconds(1));
    if (!std::ranges::all_of(fleet_.living(), &Pod::has_lease))
      fleet_.Fail("the group loses its lease, although only its master lacks the registry");
  }
  EndFaults();
  AwaitOneGroup();
}

// New replicas reach the registry, but not the old ones. Those lose the registry, are paused, or die.
// In some runs a last master of the old group has had a shorter lease than the other replicas.
void Orchestrator::LoseGroup() {
  if (OneIn(3)) {
    fleet_.discovery.options.lease = kShortestRegistryLease;
    const Pod& hasty = *fleet_.Start();
    fleet_.discovery.options.lease = kDefaultRegistryLease;
    AwaitOneGroup();
    RunFor(absl::Seconds(1));
    if (!ok() || !hasty.has_node()) return;
    world_.Fault("shorter_lease", hasty.node().name());
    hasty.node().monitor().AskFailover(hasty.node().name(), hasty.clock().Mono() + absl::Seconds(2),
                                       /*leaving=*/false, [](const absl::Status&) {});
    RunFor(world_.random.Between({}, absl::Seconds(3)));
  }
  const std::vector<Pod*> old = fleet_.living();
  std::vector<Pod*> fresh;
  for (size_t n = 1 + world_.random.Uniform(2); n > 0; --n) fresh.push_back(fleet_.Start());
  for (const Pod* pod : fresh) {
    for (const Pod* other : old) {
      world_.network.Cut(pod->machine(), other->machine());
      world_.network.Cut(other->machine(), pod->machine());
    }
  }
  const uint64_t fate = world_.random.Uniform(4);
  world_.Fault("lost_group", "*");
  for (Pod* pod : old) {
    fleet_.registry.faults.away_for.insert(pod->machine());
    if (fate == 0) pod->Kill();
    if (fate == 1) pod->Pause();
  }
  AwaitGroupOf(fresh, absl::Seconds(30));
  for (int round = 0; round < 12 && ok(); ++round) {
    fleet_.clients().Invalidate(*fresh.front(), {});
    if (round == 0) fleet_.state().LogOutOfLatest(*fresh.front());
    for (Pod* pod : old) {
      if (!pod->alive()) continue;
      pod->Resume();  // The next calls come before the pod's next tick.
      fleet_.state().ReadLatest(*pod);
      fleet_.clients().ReadAll(*pod);
      fleet_.clients().Invalidate(*pod, {});
    }
    RunFor(absl::Milliseconds(500));
  }
  EndFaults();
  AwaitOneGroup();
}

// A staging system has the secret and the network of production, and an old copy of its database.
void Orchestrator::StartOnCopyOfRegistry() {
  world_.Fault("copy_of_registry", "*");
  fleet_.staging.CopyFrom(fleet_.registry);
  RunFor(kDefaultRegistryLease / 2);
  fleet_.discovery.registry = &fleet_.staging;
  Pod& pod = *fleet_.Start();
  fleet_.discovery.registry = &fleet_.registry;
  world_.scheduler.RunUntil(world_.scheduler.now() + absl::Seconds(5),
                            [&] { return pod.formation().note(pod.clock().Mono()).has_group; });
  if (pod.formation().note(pod.clock().Mono()).has_group)
    fleet_.Fail("a replica on a copy of the registry joins the group");
  pod.Kill();
}

// The service is scaled to zero, and starts again. The last voter has released the value.
void Orchestrator::RestartFromZero() {
  StoreEntries();
  world_.Fault("scale_to_zero", "*");
  while (ok() && !fleet_.living().empty()) {
    const Pod& pod = *fleet_.living().back();
    Close(*fleet_.living().back());
    Await(absl::Seconds(20), "Close exceeds close_timeout", [&] { return !pod.alive(); });
    RunFor(absl::Milliseconds(500));
  }
  const Pod& first = *fleet_.Start();
  Await(absl::Seconds(3), "a replica waits for a value that was released",
        [&] { return first.ready(); });
  AwaitOneGroup();
}

}  // namespace vigil::simulation
