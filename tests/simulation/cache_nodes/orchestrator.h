// Orchestrator: one run of a service with CacheNodes (`--faults cache_nodes`). It starts 1 to 12
// replicas, and then plays a deploy and a period of faults, in either order. It starts and stops
// processes, but never acts as an operator.
//
// After each of these, the replicas must be one group within 20 seconds, a full sync and the wait for
// listed addresses without a pod. They must also deliver their invalidations, and a deploy must keep
// the entries. Some runs end with a new replica whose invalidations must succeed while it copies, or
// with a majority of new replicas that cannot reach the group. New replicas that keep crashing must
// cost the old ones neither their entries nor ten seconds of invalidations. One sick replica must not keep the
// others from founding a group. PodClients has the other checks.
//
// `--faults full_group` instead starts more replicas than a group has room for.
//
// With `--faults registry`, the replicas have a registry in the place of the name, and 30 seconds to
// become one group (registry_scenarios.cc).
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_CACHE_NODES_ORCHESTRATOR_H_
#define VIGIL_TESTS_SIMULATION_CACHE_NODES_ORCHESTRATOR_H_

#include <cstddef>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "tests/simulation/cache_nodes/fleet.h"
#include "tests/simulation/world/guard_clients.h"

namespace vigil::simulation {

class Orchestrator {
 public:
  Orchestrator(World& world, Calls& calls, ForwardCalls& forward_calls)
      : world_(world), fleet_(world, calls, forward_calls) {}

  // Returns the first violation, or an empty string.
  std::string Run();

 private:
  enum class Fault;
  enum class Sickness;

  void OverfillGroup();
  void StartBesideAnAbsentPod();
  void StartBehindCappedAnswers();
  void StartBesideASickReplica();
  void StartAfterASickReplica();
  void AwaitGroupOf(const std::vector<Pod*>& pods, absl::Duration timeout);
  void Sicken(Pod& pod, Sickness sickness);
  void Stutter(Pod& pod, absl::Duration run, absl::Duration pause);
  void Deploy();
  void PlayFaults();
  void Inject(Fault fault);
  void Partition(Fault fault, const std::vector<Pod*>& side);
  void SeparateCandidates();
  void StartLateCandidates();
  void Close(Pod& pod);
  void CloseDuringPromotion();
  void InterruptCopy();
  void OutnumberGroup();
  void OutnumberGroupBesideBriefPods();
  void CutOffZone();
  void CrashNewPods();
  void EndFaults();

  void RunWithRegistry();
  void MoveToRegistry();
  void RollOut();
  void InjectRegistryFault();
  void OutlastRegistryOutage();
  void CutMasterFromRegistry();
  void LoseGroup();
  void StartOnCopyOfRegistry();
  void RestartFromZero();

  void AwaitOneGroup();
  void AwaitRest();
  void StoreEntries();
  void CheckEntries();
  // Returns the master that all living pods follow and use, or null.
  Pod* Master() const;

  bool ok() const { return fleet_.violation().empty(); }
  bool OneIn(uint64_t n) { return world_.random.Uniform(n) == 0; }
  size_t AnySize();
  absl::Duration AnyPace();
  std::vector<Pod*> SomePods();
  void RunFor(absl::Duration time);
  void Await(absl::Duration timeout, const char* otherwise, absl::FunctionRef<bool()> done);

  World& world_;
  GuardClients guards_{world_, [this](const std::string& what) { fleet_.Fail(what); }};
  Fleet fleet_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CACHE_NODES_ORCHESTRATOR_H_
