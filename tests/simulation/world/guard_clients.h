// GuardClients: applications that change a source under a ChangeGuard. Each key changes once, so no
// later invalidation can hide a lost one. A writer finishes its guard, drops it, or never returns, and
// its change takes effect even if its process has died. Half of the keys are read from a replica of the
// source that lags, in a cache with a source_lag.
//
// If a master has the guard's record and keeps its role, it serves no old value two seconds after the
// change is visible. After the faults, no node does.
//
// Thread-compatible. Lifetime: it outlives all functions that the scheduler has planned.
#ifndef VIGIL_TESTS_SIMULATION_WORLD_GUARD_CLIENTS_H_
#define VIGIL_TESTS_SIMULATION_WORLD_GUARD_CLIENTS_H_

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/simulation/node/process.h"
#include "vigil/internal/cache/guarded_change.h"

namespace vigil::simulation {

class GuardClients {
 public:
  using Services = std::vector<std::shared_ptr<CacheService>>;

  GuardClients(World& world, std::function<void(const std::string&)> fail)
      : world_(world), fail_(std::move(fail)) {}

  // --- For ordinary nodes.
  // Makes changes until the healing phase.
  void Start(const std::vector<std::unique_ptr<Process>>& processes);
  void CheckAtEnd();

  // --- For CacheNodes, which must be one group at each call. Makes and checks the changes whose guards
  // the previous call has opened, if their processes live. Then opens a guard in each of `services`.
  void ChangeAndGuardAgain(const Services& services);

 private:
  struct Change {
    std::string key;
    bool lags = false;
    std::shared_ptr<CacheService> writer = nullptr;
    std::shared_ptr<GuardedChange> guard = nullptr;
    std::optional<Position> record = {};  // That of the guard, once it is acknowledged.
    MonoTime visible_at = MonoTime::InfiniteFuture();
  };

  void Next();
  void Guard(Change& change, absl::Duration limit, std::function<void()> then);
  void Commit(Change& change);
  void WatchMaster(Change& change);
  void Read(const Services& services, const Change& change, const char* must_be_new = nullptr);
  Services Running() const;
  void RunFor(absl::Duration time);
  static std::shared_ptr<const CacheRef> CacheOf(const std::shared_ptr<CacheService>& service,
                                                 bool lags);

  World& world_;
  const std::function<void(const std::string&)> fail_;
  const std::vector<std::unique_ptr<Process>>* processes_ = nullptr;
  std::deque<Change> changes_;
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_WORLD_GUARD_CLIENTS_H_
