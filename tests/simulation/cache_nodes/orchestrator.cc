#include "tests/simulation/cache_nodes/orchestrator.h"

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "absl/strings/str_cat.h"
#include "replication/core/autopilot.h"
#include "tests/engine/cache/cache_writes.h"

namespace vigil::simulation {
namespace {

constexpr size_t kPodsMax = 12;
constexpr absl::Duration kOneGroupWithin = absl::Seconds(20);
constexpr absl::Duration kOrchestratorPoll = absl::Milliseconds(50);
// Nobody invalidates these entries. They exceed the log, so a new node needs a full sync, which
// takes a message for each.
constexpr int kLastingEntries = 40;
constexpr size_t kLastingEntryBytes = 8 << 10;

}  // namespace

enum class Orchestrator::Fault {
  kStart,
  kClose,
  kKill,
  kPause,
  kPartition,
  kOneWayCuts,
  kFirewall,
  kLateProxy,
  kHiddenReplicas,
  kFailingName,
  kStaleName,
  kRepair,
};

// A replica with any of these answers probes, but cannot found a group that others can join.
enum class Orchestrator::Sickness {
  kNoNameServer,
  kNotListedForItself,
  kRefusesHalf,
  kCannotDial,
  kSlow,
  kStutters,
  kDropsLargePackets,
  kFailingNode,
};

std::string Orchestrator::Run() {
  world_.faults["small_samples"] += world_.profile.small_samples;
  if (world_.profile.nodes_max > 0) {
    OverfillGroup();
    return fleet_.violation();
  }
  if (world_.profile.registry) {
    RunWithRegistry();
    return fleet_.violation();
  }
  if (OneIn(2)) fleet_.names.lag = world_.random.Between({}, absl::Seconds(OneIn(4) ? 30 : 3));
  for (int machine = OneIn(2) ? Network::kMachinesMax : 0; machine-- > 0;) {
    if (!OneIn(3)) (OneIn(2) ? fleet_.names.prompt : fleet_.names.caching).insert(machine);
  }
  if (OneIn(6)) world_.streams.SetSyncGap(world_.random.Between({}, absl::Milliseconds(500)));
  if (OneIn(16)) {
    StartBesideAnAbsentPod();
  } else if (OneIn(20)) {
    StartBehindCappedAnswers();
  } else if (OneIn(5)) {
    OneIn(10) ? StartAfterASickReplica() : StartBesideASickReplica();
  } else {
    const absl::Duration pace = AnyPace();
    for (size_t n = AnySize(); n > 0; --n) {
      fleet_.Start();
      RunFor(world_.random.Between({}, pace));
    }
  }
  const bool has_early_faults = OneIn(4);
  if (has_early_faults && OneIn(2)) OneIn(2) ? SeparateCandidates() : StartLateCandidates();
  if (has_early_faults && OneIn(3)) {
    const Fault fault = OneIn(3) ? Fault::kPartition : Fault::kOneWayCuts;
    Partition(fault, SomePods());
  }
  has_early_faults ? PlayFaults() : AwaitOneGroup();
  Deploy();
  if (!has_early_faults) PlayFaults();
  if (ok() && fleet_.living().size() <= 3 && OneIn(2)) {
    if (!OneIn(3)) {
      InterruptCopy();
    } else if (OneIn(3)) {
      OneIn(2) ? OutnumberGroupBesideBriefPods() : CutOffZone();
    } else {
      OutnumberGroup();
    }
  } else if (ok() && fleet_.living().size() <= 4 && OneIn(3)) {
    CrashNewPods();
  }
  return fleet_.violation();
}

// --- Difficult starts

// The replicas beyond the limit found no group, displace nobody, and join when there is room.
void Orchestrator::OverfillGroup() {
  const size_t limit = world_.profile.nodes_max;
  for (size_t n = limit + 3; n > 0; --n) fleet_.Start();
  std::vector<Pod*> admitted;
  Await(kOneGroupWithin, "the group does not fill up", [&] {
    admitted = fleet_.living();
    std::erase_if(admitted, [](const Pod* pod) { return !pod->ready(); });
    return admitted.size() >= limit;
  });
  RunFor(Formation::kOutageMax + world_.random.Between({}, absl::Seconds(2)));
  if (std::ranges::count_if(fleet_.living(), &Pod::ready) > std::ssize(admitted) ||
      admitted.size() > limit)
    fleet_.Fail("the group exceeds its limit");
  if (!ok()) return;

  const auto master = std::ranges::find_if(
      admitted, [](const Pod* pod) { return pod->node().member().core().is_master(); });
  if (master == admitted.end()) return fleet_.Fail("a full group has lost its master");
  world_.Fault("kill", (*master)->node().name());
  (*master)->Kill();
  admitted.erase(master);
  RunFor(Formation::kOutageMax);
  if (!std::ranges::all_of(admitted, &Pod::ready))
    fleet_.Fail("a replica has lost its place in a full group");

  admitted.resize(fleet_.living().size() - limit);
  for (Pod* pod : admitted) Close(*pod);
  AwaitOneGroup();
}

// A listed address is silent, or refuses connections. All pods end their wait at the same time, so
// two of them that cannot see each other compete for the votes.
void Orchestrator::StartBesideAnAbsentPod() {
  constexpr int kAbsent = Network::kMachinesMax - 1;
  const bool refuses = OneIn(8);  // The long wait takes much time.
  const bool has_rivals = !refuses && OneIn(2);
  world_.Fault(refuses ? "pending_pod" : "dead_pod", "*");
  if (refuses) world_.network.PlugIn(kAbsent);
  fleet_.names.stale.insert(kAbsent);
  for (int n = has_rivals ? 4 : 2; n > 0; --n) fleet_.Start();
  if (has_rivals) SeparateCandidates();
  RunFor(fleet_.names.lag);
  Await(fleet_.FoundingDelay() + kOneGroupWithin, "a majority founds no group after its wait",
        [&] { return std::ranges::any_of(fleet_.living(), &Pod::ready); });
  RunFor(absl::Seconds(5));
  fleet_.names.stale.clear();
  EndFaults();
  AwaitOneGroup();
}

void Orchestrator::StartBehindCappedAnswers() {
  world_.Fault("capped_answers", "*");
  fleet_.names.cap = 4;
  for (uint64_t n = 6 + world_.random.Uniform(3); n > 0; --n) fleet_.Start();
  AwaitOneGroup();
  fleet_.names.cap = 0;
}

void Orchestrator::StartBesideASickReplica() {
  for (uint64_t n = 3 + world_.random.Uniform(3); n > 0; --n) fleet_.Start();
  std::vector<Pod*> healthy = fleet_.living();
  std::ranges::sort(healthy, {}, [](const Pod* pod) { return pod->formation().id(); });
  Pod& sick = *healthy[OneIn(4) ? world_.random.Uniform(healthy.size()) : 0];
  std::erase(healthy, &sick);
  const auto sickness =
      static_cast<Sickness>(world_.random.Uniform(static_cast<int>(Sickness::kFailingNode) + 1));
  world_.Fault("sick_replica", sick.node().name());
  Sicken(sick, sickness);
  absl::Duration timeout = kOneGroupWithin;
  // A replica that loses its large packets shows no fault until it has founded a group.
  if (sickness == Sickness::kDropsLargePackets) timeout *= 2;
  // A replica that is mostly paused is a silent address.
  if (sickness == Sickness::kStutters) timeout += absl::Minutes(2);
  AwaitGroupOf(healthy, timeout);
  sick.is_slow = sick.stutters = sick.node_fails = false;
  EndFaults();
}

// The first replica is a group of one, from which the later ones cannot copy.
void Orchestrator::StartAfterASickReplica() {
  Pod& sick = *fleet_.Start();
  AwaitOneGroup();
  if (OneIn(2)) StoreEntries();
  world_.Fault("sick_first_replica", sick.node().name());
  Sicken(sick, Sickness::kDropsLargePackets);
  std::vector<Pod*> healthy;
  for (uint64_t n = 2 + world_.random.Uniform(3); n > 0; --n) healthy.push_back(fleet_.Start());
  AwaitGroupOf(healthy, 2 * kOneGroupWithin);
  EndFaults();
}

void Orchestrator::AwaitGroupOf(const std::vector<Pod*>& pods, absl::Duration timeout) {
  RunFor(fleet_.names.lag);
  Await(timeout, "a minority keeps the other replicas from forming a group", [&] {
    return std::ranges::all_of(pods, [&](const Pod* pod) {
      return pod->ready() && pod->lineage() == pods.front()->lineage();
    });
  });
}

void Orchestrator::Sicken(Pod& pod, Sickness sickness) {
  const int machine = pod.machine();
  std::vector<Pod*> others = fleet_.living();
  std::erase(others, &pod);
  switch (sickness) {
    case Sickness::kNoNameServer:
      fleet_.names.failing.insert(machine);
      return;
    case Sickness::kNotListedForItself:
      fleet_.names.omitted.insert({machine, machine});
      return;
    case Sickness::kRefusesHalf:
      // The next candidate still sees the pod, and so gives its own vote away.
      std::ranges::sort(others, std::greater(),
                        [](const Pod* each) { return each->formation().id(); });
      others.resize(std::min(others.size() / 2 + 1, others.size() - 1));
      for (const Pod* other : others) world_.network.RejectQuestions(other->machine(), machine);
      return;
    case Sickness::kCannotDial:
      for (const Pod* other : others) world_.network.RejectQuestions(machine, other->machine());
      return;
    case Sickness::kSlow:
      pod.is_slow = true;
      return;
    case Sickness::kStutters:
      pod.stutters = true;
      return Stutter(pod, world_.random.Between(absl::Milliseconds(100), absl::Seconds(1)),
                     world_.random.Between(absl::Milliseconds(500), absl::Seconds(3)));
    case Sickness::kDropsLargePackets:
      world_.Fault("black_hole", pod.node().name());
      return world_.network.DropLargePackets(machine);
    case Sickness::kFailingNode:
      pod.node_fails = true;
      return;
  }
}

// Alternates between `run` and `pause`, as a process does whose CPU is throttled.
void Orchestrator::Stutter(Pod& pod, absl::Duration run, absl::Duration pause) {
  world_.scheduler.After(run, [=, this, &pod] {
    if (!pod.stutters) return;
    pod.Pause();
    world_.scheduler.After(pause, [=, this, &pod] {
      if (!pod.stutters) return;
      pod.Resume();
      Stutter(pod, run, pause);
    });
  });
}

// --- Orderly scaling and deploys

// Replaces any number of pods by any other number, in any order. A pod closes as soon as another
// running pod is ready.
void Orchestrator::Deploy() {
  StoreEntries();
  if (!ok()) return;
  std::vector<Pod*> old = fleet_.living();
  if (OneIn(3)) CloseDuringPromotion();
  const size_t size = AnySize();
  const size_t kept = OneIn(2) ? 0 : std::min(size, old.size());
  const bool starts_first = OneIn(2);
  const absl::Duration pace = AnyPace();
  world_.trace.Say("*", absl::StrCat("DEPLOY from ", old.size(), " to ", size, ", keeping ", kept));
  for (size_t starts = size - kept; ok() && (starts > 0 || old.size() > kept);) {
    Pod* const next = old.size() > kept ? old[world_.random.Uniform(old.size())] : nullptr;
    const auto has_heir = [&] {
      return std::ranges::any_of(fleet_.Running(),
                                 [&](const Pod* pod) { return pod != next && pod->ready(); });
    };
    if (starts > 0 && (next == nullptr || starts_first || !has_heir() || OneIn(2))) {
      --starts;
      Pod* const started = fleet_.Start();
      // An autoscaler may change its mind, and close a pod that is just joining.
      if (started != nullptr && OneIn(6)) {
        old.push_back(started);
        ++starts;
      }
    } else {
      Await(absl::Minutes(1), "no new replica becomes ready", has_heir);
      Close(*next);
      std::erase(old, next);
    }
    RunFor(world_.random.Between({}, pace));
  }
  AwaitOneGroup();
  CheckEntries();
}

void Orchestrator::Close(Pod& pod) {
  world_.Fault("close", pod.node().name());
  pod.Close();
}

// Starts a pod, and closes it just when a master has given it a vote.
void Orchestrator::CloseDuringPromotion() {
  Pod& pod = *fleet_.Start();
  world_.scheduler.RunUntil(world_.scheduler.now() + absl::Seconds(2), [&] {
    return std::ranges::any_of(fleet_.living(), [&](const Pod* each) {
      return each->has_node() &&
             each->node().member().core().configuration().Find(pod.node().name()) != nullptr;
    });
  });
  Close(pod);
}

// Starts a pod whose copy is slow, and whose invalidations must succeed from the first moment. Then
// the pod's group may end, or meet a hidden group, before the copy does. The hidden group has cached
// the old values, and may learn of the invalidations only from the new pod.
void Orchestrator::InterruptCopy() {
  StoreEntries();
  if (!ok()) return;
  const std::vector<Pod*> old = fleet_.living();
  // The hidden pod may get a former pod's address, which must no longer be listed then.
  RunFor(kNameLagMax);
  const Pod& hidden = *fleet_.Start();
  fleet_.names.hidden.insert(hidden.machine());
  Await(absl::Minutes(1), "a hidden replica founds no group", [&] { return hidden.ready(); });
  RunFor(absl::Seconds(3));

  world_.streams.SetSyncGap(absl::Milliseconds(200));  // The copy outlasts a write's time-out.
  const Pod& pod = *fleet_.Start();
  for (int i = 0; i < 8 && ok(); ++i) {
    const auto result = std::make_shared<std::optional<absl::Status>>();
    fleet_.clients().Invalidate(pod, [result](const absl::Status& status) { *result = status; });
    Await(absl::Seconds(6), "an invalidation exceeds its time-out",
          [&] { return result->has_value(); });
    if (ok() && !(*result)->ok())
      fleet_.Fail("the invalidation of a new replica fails: " + (*result)->ToString());
    RunFor(world_.random.Between({}, absl::Milliseconds(300)));
  }

  if (!pod.inner()) world_.Fault("interrupted_copy", pod.node().name());
  if (!OneIn(3)) std::ranges::for_each(old, &Pod::Kill);
  EndFaults();
  AwaitOneGroup();
}

// Starts a majority of new pods that cannot reach the group. The group goes on taking requests and
// may replace its master, or else it is paused until the new pods have a group of their own.
void Orchestrator::OutnumberGroup() {
  const std::vector<Pod*> old = fleet_.living();
  const bool refuses = OneIn(8);  // The long wait takes much time.
  const bool sleeps = !refuses && OneIn(3);
  const bool changes_master = !sleeps && OneIn(2);
  world_.Fault("outnumbered_group", "*");
  std::vector<Pod*> majority;
  while (majority.size() <= old.size() + changes_master) majority.push_back(fleet_.Start());
  Partition(refuses ? Fault::kFirewall : Fault::kPartition, majority);
  if (sleeps) std::ranges::for_each(old, &Pod::Pause);
  absl::Duration wait = absl::Minutes(refuses ? 11 : 2);
  if (changes_master) {
    const absl::Duration before = world_.random.Between({}, absl::Seconds(50));
    RunFor(before);
    fleet_.Start();
    RunFor(absl::Seconds(3));
    for (Pod* pod : old) {
      if (pod->has_node() && pod->node().member().core().is_master()) Close(*pod);
    }
    wait -= before;
  }
  AwaitGroupOf(majority, wait + kOneGroupWithin);
  RunFor(absl::Seconds(10));
  for (Pod* pod : old) {
    if (!sleeps || !ok()) break;
    world_.Fault("wake_after_lease", pod->node().name());
    pod->Resume();  // The next two calls come before the pod's next tick.
    fleet_.clients().ReadAll(*pod);
    fleet_.clients().Invalidate(*pod, {});
  }
  RunFor(absl::Seconds(1));
  EndFaults();
  AwaitOneGroup();
}

// A majority of new pods cannot reach the group. Their name server refreshes its answer every 30
// seconds. Between two refreshes, the group has a further pod, with which it is not outnumbered.
void Orchestrator::OutnumberGroupBesideBriefPods() {
  Fleet::Names& names = fleet_.names;
  const auto run_until_refresh = [&] {
    RunFor(kNameLagMax - (world_.scheduler.now() - MonoTime{}) % kNameLagMax);
  };
  RunFor(kNameLagMax);
  world_.Fault("brief_pods", "*");
  names.lag = kNameLagMax;
  for (int machine = 0; machine < Network::kMachinesMax; ++machine) names.prompt.insert(machine);
  std::vector<Pod*> majority;
  for (size_t n = fleet_.living().size() + 1; n > 0; --n) {
    majority.push_back(fleet_.Start());
    names.prompt.erase(majority.back()->machine());
    names.caching.insert(majority.back()->machine());
  }
  Partition(Fault::kPartition, majority);
  for (int round = 0; round < 4 && ok(); ++round) {
    run_until_refresh();
    RunFor(absl::Seconds(3));
    Pod& brief = *fleet_.Start();
    RunFor(absl::Seconds(22));
    brief.Kill();
  }
  Await(absl::Seconds(5) + kOneGroupWithin, "a majority founds no group after its wait",
        [&] { return std::ranges::all_of(majority, &Pod::ready); });
  RunFor(absl::Seconds(10));
  EndFaults();
  AwaitOneGroup();
}

// The group is cut off from one of its pods, and from the name server. So it never learns of the new
// pods that make a majority with that pod.
void Orchestrator::CutOffZone() {
  const std::vector<Pod*> zone = fleet_.living();
  std::vector<Pod*> majority = {fleet_.Start()};
  RunFor(absl::Seconds(3));  // This gives the master a survey that lists the pod.
  StoreEntries();
  AwaitOneGroup();
  if (!ok()) return;
  world_.Fault("cut_off_zone", "*");
  for (const Pod* pod : zone) fleet_.names.cut_off.insert(pod->machine());
  while (majority.size() <= zone.size()) majority.push_back(fleet_.Start());
  Partition(Fault::kPartition, majority);
  AwaitGroupOf(majority, Formation::kOutageMax + FoundingWait::kShort + kOneGroupWithin);
  RunFor(absl::Seconds(10));
  fleet_.names.cut_off.clear();
  EndFaults();
  AwaitOneGroup();
}

// A bad release: as many new pods as there are old ones crash twice, soon after their start. The
// roll-out may first close an old pod, which is often the master.
void Orchestrator::CrashNewPods() {
  StoreEntries();
  if (!ok()) return;
  world_.Fault("crash_loop", "*");
  std::vector<Pod*> old = fleet_.living();
  Pod* const closed = old.size() > 1 && OneIn(2) ? old.front() : nullptr;
  std::erase(old, closed);
  for (int round = 0; round < 2 && ok(); ++round) {
    std::vector<Pod*> crashing;
    while (crashing.size() < old.size()) crashing.push_back(fleet_.Start());
    RunFor(world_.random.Between({}, absl::Seconds(2)));
    if (round == 0 && closed != nullptr) {
      Close(*closed);
      Await(absl::Seconds(20), "Close exceeds close_timeout", [&] { return !closed->alive(); });
      RunFor(absl::Seconds(1));
    }
    const absl::Duration pace = AnyPace();
    for (Pod* pod : crashing) {
      world_.Fault("kill", pod->node().name());
      pod->Kill();
      RunFor(world_.random.Between({}, pace));
    }
    const auto result = std::make_shared<std::optional<absl::Status>>();
    fleet_.clients().Invalidate(*old.back(),
                                [result](const absl::Status& status) { *result = status; });
    Await(absl::Seconds(10), "crashing replicas keep an invalidation from succeeding",
          [&] { return result->has_value() && (*result)->ok(); });
  }
  AwaitOneGroup();
  CheckEntries();
}

// The group first gets the time to remove the voters that earlier faults have killed. Each replica
// must also have seen the end of those faults, because a replica without a quorum does not leave.
void Orchestrator::StoreEntries() {
  Await(kOneGroupWithin, "the voters are not an odd number of living replicas", [&] {
    const Pod* const master = Master();
    if (master == nullptr) return false;
    const replication::Configuration& voters = master->node().member().core().configuration();
    const auto living = std::ranges::count_if(fleet_.living(), [&](const Pod* pod) {
      return voters.Find(pod->node().name()) != nullptr;
    });
    const auto sees_all = [](const Pod* pod) {
      return std::ranges::none_of(pod->node().monitor().status().peers,
                                  &sentinel::PeerReport::sdown);
    };
    return std::ranges::all_of(fleet_.living(), sees_all) && !voters.joint() &&
           living == voters.size() &&
           living == replication::OddVotersAmong(static_cast<int>(fleet_.living().size()));
  });
  Pod* const master = Master();
  engine::CacheEntry entry;
  entry.fresh_until = entry.expires_at = engine::CacheEntry::kNever;
  entry.value.assign(kLastingEntryBytes, 'v');
  for (int i = 0; i < kLastingEntries && ok(); ++i) {
    const auto write = engine::CacheWrite::Set(absl::StrCat(i), entry);
    Command command = write.command();
    command.ack = Ack::kMemory;
    master->Send(command, [](const auto&) {});
    RunFor(world_.profile.delay_max);
  }
  AwaitRest();
  CheckEntries();
}

void Orchestrator::CheckEntries() {
  const uint64_t cache = engine::MarkId::Of(engine::ClearKey()).hash;
  for (const Pod* pod : fleet_.living()) {
    for (int i = 0; i < kLastingEntries && ok(); ++i) {
      if (!pod->node().engine().caches().Find(engine::EntryKey(absl::StrCat(i)), cache, {}))
        fleet_.Fail("an orderly deploy has lost the entries");
    }
  }
}

// --- Faults

void Orchestrator::PlayFaults() {
  for (uint64_t n = 1 + world_.random.Uniform(8); n > 0 && ok(); --n) {
    Inject(static_cast<Fault>(world_.random.Uniform(static_cast<int>(Fault::kRepair) + 1)));
    if (world_.profile.registry && OneIn(2)) InjectRegistryFault();
    RunFor(world_.random.Between({}, OneIn(2) ? absl::Seconds(1) : 1.6 * Formation::kOutageMax));
  }
  EndFaults();
  if (fleet_.Running().empty()) Inject(Fault::kStart);
  // The name may go on listing dead addresses, as long as the living replicas outnumber them.
  std::set<int>& stale = fleet_.names.stale;
  while (!stale.empty() && stale.size() >= fleet_.Running().size()) stale.erase(stale.begin());
  // The wait for a refusing address takes much time, so most dead addresses fall silent.
  for (const int machine : OneIn(16) ? std::set<int>() : stale) {
    if (std::ranges::count(fleet_.living(), machine, &Pod::machine) == 0)
      world_.network.Unplug(machine);
  }
  AwaitOneGroup();
  stale.clear();
}

void Orchestrator::Inject(Fault fault) {
  Fleet::Names& names = fleet_.names;
  switch (fault) {
    case Fault::kStart:
    case Fault::kHiddenReplicas:
      for (uint64_t n = 1 + world_.random.Uniform(4); n > 0; --n) {
        const Pod* const pod = fleet_.Running().size() < kPodsMax ? fleet_.Start() : nullptr;
        if (pod == nullptr || fault == Fault::kStart) continue;
        world_.Fault("hidden_replica", pod->node().name());
        names.hidden.insert(pod->machine());
      }
      return;
    case Fault::kClose:
      for (Pod* pod : SomePods()) Close(*pod);
      return;
    case Fault::kKill:
      for (Pod* pod : SomePods()) {
        world_.Fault("kill", pod->node().name());
        pod->Kill();
        if (OneIn(3)) world_.network.Unplug(pod->machine());
        if (OneIn(2) && !pod->closing()) fleet_.Start();
      }
      return;
    case Fault::kPause:
      for (Pod* pod : SomePods()) {
        world_.Fault("pause", pod->node().name());
        pod->Pause();
      }
      return;
    case Fault::kPartition:
    case Fault::kOneWayCuts:
    case Fault::kFirewall:
      return Partition(fault, SomePods());
    case Fault::kLateProxy:
      if (Pod* const pod = fleet_.Running().size() < kPodsMax ? fleet_.Start() : nullptr)
        Partition(Fault::kFirewall, {pod});
      return;
    case Fault::kFailingName:
      for (const Pod* pod : SomePods()) {
        world_.Fault("failing_name", pod->node().name());
        names.failing.insert(pod->machine());
      }
      return;
    case Fault::kStaleName:
      world_.Fault("stale_name", "*");
      for (const Pod* pod : SomePods()) names.stale.insert(pod->machine());
      names.stale.insert(static_cast<int>(world_.random.Uniform(Network::kMachinesMax)));
      return;
    case Fault::kRepair:
      return EndFaults();
  }
}

// Separates some pods from the other machines. One-way cuts may also affect single links only.
void Orchestrator::Partition(Fault fault, const std::vector<Pod*>& side) {
  const bool is_one_way = fault == Fault::kOneWayCuts;
  const bool is_outbound = OneIn(2);
  const bool is_partial = is_one_way && OneIn(2);
  for (const Pod* pod : side) {
    world_.Fault(is_partial                  ? "cut_links"
                 : is_one_way                ? "one_way_cut"
                 : fault == Fault::kFirewall ? "firewall"
                                             : "partition",
                 pod->node().name());
    for (int other = 0; other < Network::kMachinesMax; ++other) {
      if (std::ranges::count(side, other, &Pod::machine) > 0 || (is_partial && OneIn(2))) continue;
      if (fault == Fault::kFirewall) world_.network.Reject(pod->machine(), other);
      if (!is_one_way || is_outbound) world_.network.Cut(pod->machine(), other);
      if (!is_one_way || !is_outbound) world_.network.Cut(other, pod->machine());
    }
  }
}

// Cuts only the link between the two pods with the lowest ids.
void Orchestrator::SeparateCandidates() {
  std::vector<Pod*> pods = fleet_.living();
  if (pods.size() < 2) return;
  std::ranges::sort(pods, {}, [](const Pod* pod) { return pod->formation().id(); });
  world_.Fault("cut_links", pods[0]->node().name());
  world_.network.Cut(pods[0]->machine(), pods[1]->machine());
}

// Starts pods while the others are about to found a group, and cuts the links between the new pods
// and the pod with the lowest id.
void Orchestrator::StartLateCandidates() {
  const Pod& lowest = **std::ranges::min_element(
      fleet_.living(), {}, [](const Pod* pod) { return pod->formation().id(); });
  RunFor(world_.random.Between({}, 3 * Formation::kVoteValidity));
  for (uint64_t n = 1 + world_.random.Uniform(2); n > 0 && fleet_.living().size() < kPodsMax; --n) {
    const Pod& late = *fleet_.Start();
    world_.Fault("cut_links", late.node().name());
    world_.network.Cut(late.machine(), lowest.machine());
  }
  RunFor(6 * Formation::kVoteValidity);
}

void Orchestrator::EndFaults() {
  world_.trace.Say("*", "the faults end");
  world_.network.Mend();
  for (Pod* pod : fleet_.living()) pod->Resume();
  fleet_.names.hidden.clear();
  fleet_.names.failing.clear();
  fleet_.names.omitted.clear();
  fleet_.registry.faults = {};
}

// --- One group

Pod* Orchestrator::Master() const {
  const std::vector<Pod*>& pods = fleet_.living();
  if (!std::ranges::all_of(pods, &Pod::ready)) return nullptr;
  for (Pod* master : pods) {
    const Member& member = master->node().member();
    if (!member.core().is_settled_master() || member.isolated()) continue;
    const auto follows = [&](const Pod* pod) {
      return pod == master || pod->node().member().followed().epoch == member.core().master_epoch();
    };
    // A master that has just lost its quorum does not know that yet.
    const auto lives = [&](const replication::Member& voter) {
      return std::ranges::any_of(pods,
                                 [&](const Pod* pod) { return pod->node().name() == voter.name; });
    };
    if (std::ranges::all_of(pods, follows) && IsMajority(member.core().configuration(), lives))
      return master;
  }
  return nullptr;
}

// The time counts from the moment at which the name lists the living replicas. An address
// that the name does not list may delay that: a voter is asked for 30 seconds, and a dead one is
// removed after ten.
void Orchestrator::AwaitOneGroup() {
  Await(absl::Seconds(20), "Close exceeds close_timeout",
        [&] { return fleet_.Running() == fleet_.living(); });
  RunFor(fleet_.names.lag);
  world_.trace.Say("*", "AWAIT one group");
  const MonoTime began = world_.scheduler.now();
  const absl::Duration timeout =
      world_.profile.registry ? absl::Seconds(30) : kOneGroupWithin + fleet_.FoundingDelay();
  std::map<const Pod*, absl::Duration> syncs;
  absl::Duration longest_sync;
  for (; ok() && Master() == nullptr; RunFor(kOrchestratorPoll)) {
    for (const Pod* pod : fleet_.living()) {
      const bool is_syncing = pod->has_node() && pod->node().member().core().replica().replacing();
      syncs[pod] = is_syncing ? syncs[pod] + kOrchestratorPoll : absl::ZeroDuration();
      longest_sync = std::clamp(syncs[pod], longest_sync, absl::Minutes(1));
    }
    const MonoTime from = std::clamp(fleet_.unlisted_asked_at(), began, began + absl::Seconds(40));
    if (world_.scheduler.now() - from > timeout + longest_sync)
      fleet_.Fail("the replicas are not one group after their wait and a full sync");
  }
  world_.faults["long_full_sync"] += longest_sync > Formation::kOutageMax;
  AwaitRest();
  if (ok()) fleet_.clients().CheckDelivered(fleet_.living());
  if (!ok() || !world_.profile.guards) return;
  GuardClients::Services services;
  for (const Pod* pod : fleet_.living()) services.push_back(pod->service());
  guards_.ChangeAndGuardAgain(services);
}

void Orchestrator::AwaitRest() {
  fleet_.clients().Rest(true);
  fleet_.state().Rest(true);
  // A replica may need a full sync, for which the scenario has set the pace.
  const absl::Duration timeout = absl::Seconds(10) + kLastingEntries * world_.streams.sync_gap();
  Await(timeout, "the group does not last, or an invalidation is not delivered", [&] {
    const Pod* const master = Master();
    return master != nullptr && std::ranges::all_of(fleet_.living(), [&](const Pod* pod) {
             return fleet_.clients().HasDelivered(*pod) && pod->log_end() == master->log_end();
           });
  });
  fleet_.clients().Rest(false);
  fleet_.state().Rest(false);
}

// --- Chance and time

// Small groups have the most special cases, and take the least time.
size_t Orchestrator::AnySize() { return 1 + world_.random.Uniform(OneIn(3) ? kPodsMax : 4); }

// Returns the longest pause between two starts or closes.
absl::Duration Orchestrator::AnyPace() {
  constexpr int kPacesMs[] = {1, 50, 300, 1500};
  return absl::Milliseconds(kPacesMs[world_.random.Uniform(4)]);
}

// Returns one pod, or about half of the pods.
std::vector<Pod*> Orchestrator::SomePods() {
  std::vector<Pod*> pods = fleet_.living();
  if (pods.empty()) return pods;
  const Pod* const chosen = pods[world_.random.Uniform(pods.size())];
  const bool is_alone = OneIn(2);
  std::erase_if(pods, [&](const Pod* pod) { return pod != chosen && (is_alone || OneIn(2)); });
  return pods;
}

void Orchestrator::RunFor(absl::Duration time) {
  world_.scheduler.RunUntil(world_.scheduler.now() + time, [this] { return !ok(); });
}

void Orchestrator::Await(absl::Duration timeout, const char* otherwise,
                         absl::FunctionRef<bool()> done) {
  const MonoTime deadline = world_.scheduler.now() + timeout;
  for (; ok() && !done(); RunFor(kOrchestratorPoll)) {
    if (world_.scheduler.now() >= deadline) fleet_.Fail(otherwise);
  }
}

}  // namespace vigil::simulation
