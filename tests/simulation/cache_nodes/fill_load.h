// FillLoad: one run of CacheNodes that load new values all the time, over links of limited bandwidth.
//
// `--faults narrow_links`: the pods load several times as much as the master can send, in values of
// up to 128 KiB. No invalidation fails or takes a second, no pod becomes unconfirmed or falls
// out of sync, and the group still shares values.
//
// `--faults slow_replica`: the link of a pod without a vote is too slow for the log. The master
// defers no fill because of that pod. Once healed, the pod returns to sync while the fills go on.
//
// Thread-compatible.
#ifndef VIGIL_TESTS_SIMULATION_CACHE_NODES_FILL_LOAD_H_
#define VIGIL_TESTS_SIMULATION_CACHE_NODES_FILL_LOAD_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "tests/simulation/cache_nodes/fleet.h"

namespace vigil::simulation {

class FillLoad {
 public:
  FillLoad(World& world, Calls& calls, ForwardCalls& forward_calls)
      : world_(world), fleet_(world, calls, forward_calls) {}

  // Returns the first violation, or an empty string.
  std::string Run();

 private:
  void PlayNarrowLinks();
  void PlaySlowReplica();
  void StartPods(size_t count);

  // Lets one of `loaders_` load a value, and lets a few milliseconds pass.
  void Step();
  // Runs steps for `time`. Meanwhile the loaders invalidate, and must stay confirmed.
  void RunChecked(absl::Duration time);
  void Await(absl::Duration timeout, const char* otherwise, absl::FunctionRef<bool()> done);

  bool IsInSync(const Pod& pod) const;
  uint64_t DeferredBatches() const;
  bool ok() const { return fleet_.violation().empty(); }

  World& world_;
  Fleet fleet_;
  Pod* master_ = nullptr;
  std::vector<Pod*> loaders_;
  size_t value_bytes_max_ = 0;
  uint64_t loads_ = 0;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CACHE_NODES_FILL_LOAD_H_
