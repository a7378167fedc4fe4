// Supervisor: runs Formation on the thread "vigil-peers", and executes its actions on the inner
// node. Without peers and a registry it has no thread, and the inner node is a private store.
//
// Thread-safety: thread-safe, except that Start() and Stop() are called once each, in this order.
// Lifetime: `backend` and `store` outlive it.
#ifndef VIGIL_INTERNAL_CACHE_NODE_SUPERVISOR_H_
#define VIGIL_INTERNAL_CACHE_NODE_SUPERVISOR_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "engine/concurrency/mutex.h"
#include "engine/concurrency/thread.h"
#include "vigil/internal/cache_node/formation.h"
#include "vigil/internal/cache_node/inner_node.h"
#include "vigil/internal/cache_node/peer_names.h"
#include "vigil/internal/cache_node/registry_caller.h"
#include "vigil/internal/watch/listeners.h"

namespace vigil {

class Supervisor {
 public:
  // REQUIRES: `options` is valid.
  Supervisor(const CacheNodeOptions& options, CacheNodeBackend& backend, ReplaceableStore& store);

  absl::Status Start();
  // Leaves the group, within three quarters of close_timeout. Returns kUnavailable if this node has
  // come from another group, and could not clear the caches of the present one.
  absl::Status Stop();

  absl::Status AwaitReady(absl::Duration timeout);
  Subscription OnStartOver(std::function<void()> listener);
  NodeStatus status() const { return inner_.status(); }
  // Lets a test replace the inner node. REQUIRES: the node is private, and so has no thread.
  InnerNode& inner() { return inner_; }

 private:
  void Run();
  // Returns false when the thread should end.
  bool Tick();
  void Execute(const Formation::SendProbe& action);
  void Execute(const Formation::ReplaceNode& action);
  void Execute(const Formation::ExtendLease& action) { backend_.SetLeaseEnd(action.end); }
  void Execute(const RegistryCall& action) { registry_->Begin(action); }
  void Execute(const Formation::SetRegistryLease& action) {
    backend_.SetRegistryLeaseEnd(action.end);
  }
  void Execute(const Formation::HandOver& action);
  void Execute(const Formation::ClearCaches& action);
  void Execute(const Formation::AttachCaches& action);
  void Execute(const Formation::Log& action);
  void Execute(const LockTerms& action);
  void ExpectGroup(bool expects);
  absl::Status OpenNode(const Formation::ReplaceNode& plan);
  void Amend(NodeStatus& status) const;

  const CacheNodeOptions options_;
  CacheNodeBackend& backend_;
  ReplaceableStore& store_;
  // Shared with the tasks of the callback thread.
  const std::shared_ptr<Listeners<>> start_over_listeners_ = std::make_shared<Listeners<>>();
  replication::Resolver resolver_;
  std::optional<PeerNames> names_;             // Unset in a private node. Used only by the thread.
  std::optional<RegistryCaller> registry_;     // Used only by the thread, and after its end.
  MonoTime reported_at_, address_checked_at_;  // Used only by the thread.

  // The inner node's threads take this lock, so it is never held during a call of that node.
  mutable Mutex mu_;
  CondVar changed_;
  Formation formation_ ABSL_GUARDED_BY(mu_);
  std::optional<MonoTime> leave_by_ ABSL_GUARDED_BY(mu_);  // Set by Stop().

  InnerNode inner_;
  Thread thread_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CACHE_NODE_SUPERVISOR_H_
