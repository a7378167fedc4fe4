// PodClients: the application in each pod. It reads a source through a cache, changes the source,
// and invalidates. A value is the version that its key had when the load began.
//
// Every call succeeds, even if its load outlives an inner node. No call returns a value from before
//
//   - an invalidation that the same pod has made, in any group or in none;
//   - an invalidation that binds the pod's group, if the inner node has the record, or if
//     max_staleness has passed;
//   - any acknowledged invalidation, if the pod has no group and max_staleness has passed;
//   - an invalidation that has returned OK in any pod, if max_staleness has passed.
//
// No invalidation returns OK in a group once a newer group exists. This check and the last one
// above pause from OnMisled() until the pods are one group again.
//
// An invalidation binds the group that has acknowledged it. When a pod arrives in another group, all
// that bound its former group binds that group, too.
//
// Thread-compatible. Lifetime: it outlives all functions that the scheduler has planned.
#ifndef VIGIL_TESTS_SIMULATION_CACHE_NODES_POD_CLIENTS_H_
#define VIGIL_TESTS_SIMULATION_CACHE_NODES_POD_CLIENTS_H_

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "tests/simulation/cache_nodes/pod.h"
#include "vigil/internal/cache/loader_run.h"

namespace vigil::simulation {

class PodClients {
 public:
  PodClients(World& world, std::function<void(const std::string&)> fail)
      : world_(world), fail_(std::move(fail)) {}

  // Runs the application in `pod` until the pod closes.
  void Start(Pod& pod);
  void BeforeAction(Pod& pod, const Formation::Action& action);
  // Notes which invalidations the group of the pod's new inner node acknowledges.
  void WatchWrites(Pod& pod);
  // Changes the source in `pod`, and calls `done` with the result of the invalidation.
  void Invalidate(const Pod& pod, std::function<void(const absl::Status&)> done) {
    ChangeSource(applications_.at(&pod), std::move(done));
  }
  // Reads every key in `pod`.
  void ReadAll(const Pod& pod);
  // The name server has broken an assumption of the design, so there may be two groups.
  void OnMisled() { is_misled_ = true; }
  // While the applications rest, they begin no calls.
  void Rest(bool rests) { rests_ = rests; }
  // Returns true if `pod` keeps no invalidation.
  bool HasDelivered(const Pod& pod) const;
  // Checks that each of `pods` has the invalidations of all the others.
  // REQUIRES: the pods are one group, have delivered, and have the same log.
  void CheckDelivered(const std::vector<Pod*>& pods);

 private:
  static constexpr size_t kKeys = 24;
  using Versions = std::array<uint64_t, kKeys>;  // The lowest allowed version of each key.
  struct Binding {
    Lineage lineage;
    Position record;
    MonoTime since;
    Versions versions;
  };
  struct Application {
    Pod& pod;
    std::shared_ptr<const CacheRef> cache;
    Versions invalidated = {};
    Lineage last_lineage = {};
    MonoTime attached_at = {};
    MonoTime detached_at = {};
    std::map<std::pair<size_t, uint64_t>, MonoTime> loaded_at = {};  // By key and version.
  };
  struct Call {
    size_t key;
    MonoTime began;
    uint64_t invalidated;
    std::optional<Branch> data;  // Unset if the caches were local.
  };

  void Next(Application& application);
  void Read(Application& application, size_t key);
  void Load(Application& application, size_t key, Done<internal::LoadedEntries> loaded);
  void CheckValue(Application& application, const Call& call, uint64_t version);
  void ChangeSource(Application& application, std::function<void(const absl::Status&)> done = {});
  void OnOk(const Pod& pod, const Versions& versions);
  Lineage LineageOf(const Epoch& epoch) const;
  void OnAttached(Application& application);
  void BindGroupOf(const Pod& pod, const Versions& versions);
  // Returns true if the invalidation of `name`, a key of kCacheDatabase, covers `key`.
  static bool Covers(std::string_view name, size_t key);

  World& world_;
  const std::function<void(const std::string&)> fail_;
  std::map<const Pod*, Application> applications_;  // Its order must not matter.
  Versions source_ = {};
  std::vector<Binding> bindings_;
  // For each key, when the invalidation of each version has returned OK.
  std::array<std::map<uint64_t, MonoTime>, kKeys> ok_at_;
  std::set<Lineage> lineages_;  // All that a pod has used.
  Lineage newest_;
  bool is_misled_ = false;
  bool rests_ = false;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CACHE_NODES_POD_CLIENTS_H_
