// LivePolicy: reconciles this node's options with the group's policy, which is recorded in the log
// (replication/protocol/policy.h). For max_memory and eviction, the engine uses whichever setting
// keeps more keys. A node with outdated options therefore does not evict the group's data when it
// becomes master. For the number of databases and the sizes of keys and values, the engine always
// uses the group's limits. Overruled options are reported as warnings.
//
// A node that was opened with a max_memory and has no `eviction` inherits from its group: it uses
// kS3Fifo if the group's policy evicts any key, and otherwise kCacheEntries.
//
// Thread-safety: thread-safe, but Tick() has one caller at a time. No method waits for the disk or
// the network. A call that changes the engine's eviction policy visits every key.
// Lifetime: `opened`, `engine` and `member` outlive it.
#ifndef VIGIL_INTERNAL_CONTROL_LIVE_POLICY_H_
#define VIGIL_INTERNAL_CONTROL_LIVE_POLICY_H_

#include <atomic>
#include <string>

#include "engine/base/logger.h"
#include "engine/concurrency/mutex.h"
#include "engine/engine.h"
#include "replication/protocol/member.h"
#include "replication/protocol/policy.h"
#include "vigil/options.h"
#include "vigil/status.h"

namespace vigil {

// Returns the policy that a node asks for. `options` are the node's current options, and `opened`
// are the options given to Open.
replication::Policy PolicyOf(const Options& options, const Options& opened);

// Returns true if a node with these current and initial options inherits its group's eviction
// policy.
inline bool InheritsEviction(const Options& options, const Options& opened) {
  return !options.eviction && opened.max_memory > 0;
}

class LivePolicy {
 public:
  // `own` is the policy that this node asks for, and `opened` are the options given to Open.
  // `own.limits` apply until the group has recorded its limits. They differ from the limits in
  // `opened` if the stored data use more databases than `opened` allows. `engine` must have been
  // opened with `opened`.
  LivePolicy(const replication::Policy& own, const Options& opened, engine::Engine& engine,
             const replication::MemberPort& member, Logger logger);

  // Applies the group's policy. Call this whenever the group's configuration may have changed.
  void Update();
  // Passes changed options to the engine. Must not be called concurrently with itself.
  void SetOptions(const Options& options);
  // Logs the warning about overruled options if that warning has changed. Call this regularly.
  void Tick();
  // Adds the effective eviction policy and the warnings to `status`.
  void Report(NodeStatus& status) const;

 private:
  void SetOwn(const replication::Policy& own);
  void ConfigureEngine() ABSL_EXCLUSIVE_LOCKS_REQUIRED(update_mu_);
  std::string MemoryWarning() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  std::string ModeWarning() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  std::string LimitsWarning() const;

  const replication::GroupLimits asked_;
  const Options& opened_;
  engine::Engine& engine_;
  const replication::MemberPort& member_;
  const Logger logger_;
  std::string logged_;  // The warning that was logged last.
  // Held while the engine applies new options. That may take long, so `mu_` is not held meanwhile.
  Mutex update_mu_;
  engine::EngineOptions engine_options_ ABSL_GUARDED_BY(update_mu_);
  // The result of InheritsEviction(). Written with `update_mu_` held, and never changes from false
  // to true.
  std::atomic<bool> inherits_;
  std::atomic<bool> group_evicts_keys_{false};
  mutable Mutex mu_;
  replication::Policy own_ ABSL_GUARDED_BY(mu_);
  replication::Policy group_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONTROL_LIVE_POLICY_H_
