// CachePath: the CacheBackend of a simulated process, in place of NodeCacheBackend. The product's
// CacheService runs on it, with the scheduler as its callback thread.
//
// Thread-compatible. When it ends, it ends the calls that are still running with kCancelled.
#ifndef VIGIL_TESTS_SIMULATION_NODE_CACHE_PATH_H_
#define VIGIL_TESTS_SIMULATION_NODE_CACHE_PATH_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "tests/simulation/node/forward_path.h"
#include "tests/simulation/node/host.h"
#include "tests/simulation/node/member.h"
#include "tests/simulation/node/virtual_monitor.h"
#include "tests/simulation/node/write_path.h"
#include "tests/simulation/world/node_clock.h"
#include "tests/simulation/world/world.h"
#include "vigil/internal/cache/cache_service.h"

namespace vigil::simulation {

class CachePath final : public CacheBackend {
 public:
  struct Surroundings {
    World& world;
    Host& host;
    engine::Engine& engine;
    Member& member;
    WritePath& writes;
    ForwardPath& forwards;
    const VirtualMonitor& monitor;
    const NodeClock& clock;
  };
  explicit CachePath(const Surroundings& surroundings);
  ~CachePath() override;

  const std::shared_ptr<CacheService>& service() const { return service_; }
  // Tells the engine the group's protocol, as LivePolicy does.
  void OnRoleChanged();
  // The loads of a dead process are destroyed later, and must not give up their claims then.
  void OnDied() { is_dead_ = true; }
  // Ends the writes in flight with kCancelled, for callers that outlive the node.
  // REQUIRES: the process has died in this turn of the scheduler.
  void CancelWrites();
  // Sees each command of Begin(). It returns what to call with the receipt, if there will be one.
  std::function<std::function<void(const Receipt&)>(const Command&)> on_begin;
  std::function<void(const std::string&)> on_warning;

  // --- CacheBackend
  const Clock& clock() const override { return with_.clock; }
  CacheLimits limits() const override;
  void Warn(const std::string& text) override;
  void Post(absl::Duration delay, std::function<void()> task) override;
  const engine::CacheReader* data() const override { return &with_.engine.caches(); }
  std::optional<LogEnd> log_end() const override { return with_.member.log_end(); }
  MonoTime confirmed_at() const override { return with_.member.confirmed_at(); }
  void NoteHit(std::string_view) override {}  // no reads are sent to the master
  bool reaches_master() const override;
  absl::Status CheckDeliverable() const override;
  bool keeps_quorum_acks() const override { return with_.member.write_terms().strict; }
  void Send(const Command& command, Done<internal::Outcome> done) override;
  AsyncOperation Begin(const Command& command, Done<internal::Outcome> done) override;

 private:
  using Answered = std::function<void(absl::StatusOr<internal::Outcome>)>;

  Answered Track(Done<internal::Outcome> done);
  bool LacksQuorum() const;
  // As CommandExecutor does: here, or else forwarded.
  void Execute(const Command& command, const Answered& done);

  const Surroundings with_;
  bool is_dead_ = false;
  std::vector<std::weak_ptr<Done<internal::Outcome>>> in_flight_;
  const std::shared_ptr<CacheService> service_;
  std::vector<std::function<void()>> last_tasks_;  // posted while it ends
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_NODE_CACHE_PATH_H_
