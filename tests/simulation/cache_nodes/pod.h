// Pod: one replica of a service with a CacheNode, from its start to its end. It stands for
// Supervisor, InnerNode and CacheNodeBackend, and runs the real Formation and CacheService. Its inner
// nodes are successive starts of one Process.
//
// Thread-compatible. Lifetime: it outlives all functions that the scheduler has planned.
#ifndef VIGIL_TESTS_SIMULATION_CACHE_NODES_POD_H_
#define VIGIL_TESTS_SIMULATION_CACHE_NODES_POD_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/simulation/cache_nodes/virtual_registry.h"
#include "tests/simulation/node/process.h"
#include "vigil/cache_node.h"
#include "vigil/internal/cache/replaceable_backend.h"
#include "vigil/internal/cache_node/formation.h"

namespace vigil::simulation {

class Pod final : public ReplaceableBackend {
 public:
  // The name server, and the checks.
  class Observer {
   public:
    virtual ~Observer() = default;
    virtual PeerListing List(const Pod& pod, const PeerQuery& query) = 0;
    virtual void BeforeAction(Pod& pod, const Formation::Action& action) = 0;
    virtual void BeforeConnect(Pod& pod) = 0;
    virtual void OnEnded(Pod& pod) = 0;
  };

  // How the replica finds its group. By default it has only peers.
  struct Discovery {
    VirtualRegistry* registry = nullptr;
    Registration::Options options = {.lease = CacheNodeOptions().registry_lease};
  };

  // Starts the replica. REQUIRES: `node` is dead.
  Pod(World& world, Calls& calls, Process& node, Observer& observer, const Discovery& discovery);

  void Close();
  void Kill();
  void Pause();
  void Resume();

  bool alive() const { return !service_->stopped(); }
  bool closing() const { return is_closing_; }
  bool paused() const { return is_paused_; }
  // As CacheNode::WaitUntilReady.
  bool ready() const { return inner() && formation_.ready(); }
  bool has_node() const { return alive() && node_.alive(); }
  // After the end of this pod, the process may belong to another pod.
  Process& node() const { return node_; }
  int machine() const { return node_.machine(); }
  // Returns the lineage of the inner node, or zero.
  Lineage lineage() const { return has_node() ? node_.member().core().state().lineage : Lineage{}; }
  // Returns true if the pod has a registry and no peers, as the shared state requires.
  bool has_shared_state() const { return has_shared_state_; }
  const Formation& formation() const { return formation_; }
  const std::shared_ptr<CacheService>& service() const { return service_; }

  bool is_slow = false;     // The pod answers probes, but its supervisor runs only now and then.
  bool stutters = false;    // The orchestrator pauses the pod again and again.
  bool node_fails = false;  // Formation sees each inner node fail, as if for lack of memory.

  // --- ReplaceableBackend
  const Clock& clock() const override { return node_.clock(); }
  void Warn(const std::string& text) override { world_.trace.Say(node_.name(), text); }
  // Tasks also run after the end, because the service and its calls own each other until then.
  void Post(absl::Duration delay, std::function<void()> task) override;
  absl::StatusOr<HookedAsync::Answer> Accept(absl::AnyInvocable<void(absl::Status)> done) override;

 private:
  CacheLimits LocalLimits() const override { return CacheLimits::OfNode({}, 0, 0); }

  void PlanTick(absl::Duration delay);  // Replaces the tick that was planned before.
  void Tick();
  void Perform(const Formation::SendProbe& action);
  void Perform(const Formation::ReplaceNode& action);
  void Perform(const Formation::ExtendLease& action) { SetLeaseEnd(action.end); }
  void Perform(const RegistryCall& action);
  void Perform(const Formation::SetRegistryLease& action) { SetRegistryLeaseEnd(action.end); }
  void Perform(const Formation::HandOver& action);
  void Perform(const Formation::ClearCaches& action);
  void Perform(const Formation::AttachCaches&) { Attach(node_.caches(), *service_); }
  void Perform(const Formation::Log& action) { Warn(action.text); }
  void Perform(const LockTerms& action) { node_.writes().writer().SetLockTerms(action); }
  void OpenNode(const Formation::ReplaceNode& plan);
  void EndNode();
  void LeaveGroup();
  void HandOver(MonoTime deadline);
  bool AwaitsRemoval() const;
  void EndAndRelease();
  // Calls `then` once `waits` returns false, or at `deadline`, unless the pod ends first.
  void WaitWhile(std::function<bool()> waits, MonoTime deadline, std::function<void()> then);

  World& world_;
  Calls& calls_;
  Process& node_;
  Observer& observer_;
  VirtualRegistry* const registry_;
  const bool has_shared_state_;
  Formation formation_;
  const std::shared_ptr<CacheService> service_;
  uint64_t last_tick_ = 0;
  bool is_closing_ = false;
  std::optional<MonoTime> leave_by_;
  bool is_paused_ = false;
  std::vector<std::function<void()>> held_;  // The tasks that became due during a pause.
};

}  // namespace vigil::simulation

#endif  // VIGIL_TESTS_SIMULATION_CACHE_NODES_POD_H_
