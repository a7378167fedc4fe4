// LivePolicy: compares the options of this node with the policy in its log (replication/protocol/
// policy.h). The engine obeys whichever keeps more keys, so a node with outdated options does not
// evict the group's data when it becomes master. It obeys the group's limits, whatever the options
// are. Options that are overruled are reported.
//
// A node that was opened with a max_memory and has no `eviction` inherits from its group: it uses
// kS3Fifo if the group's policy evicts any key, as version 0.4 did, and otherwise kCacheEntries.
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

// What a node asks for that has `options` now, and was opened with `opened`.
replication::Policy PolicyOf(const Options& options, const Options& opened);

// Whether such a node inherits its eviction policy from its group.
inline bool InheritsEviction(const Options& options, const Options& opened) {
  return !options.eviction && opened.max_memory > 0;
}

class LivePolicy {
 public:
  // `own.limits` are in force until the group has recorded some. They differ from those of
  // `opened` if more databases have keys. `engine` was opened with `opened`.
  LivePolicy(const replication::Policy& own, const Options& opened, engine::Engine& engine,
             const replication::MemberPort& member, Logger logger);

  // Call it whenever the member's configuration may have changed.
  void Update();
  // Hands changed options to the engine. One caller at a time.
  void SetOptions(const Options& options);
  // Logs a new warning. Call it regularly.
  void Tick();
  // Adds the eviction policy in force, and the warnings.
  void Report(NodeStatus& status) const;

 private:
  void SetOwn(const replication::Policy& own);
  void ConfigureEngine() ABSL_EXCLUSIVE_LOCKS_REQUIRED(turn_);
  std::string MemoryWarning() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  std::string ModeWarning() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  std::string LimitsWarning() const;

  const replication::GroupLimits asked_;
  const Options& opened_;
  engine::Engine& engine_;
  const replication::MemberPort& member_;
  const Logger logger_;
  std::string logged_;  // the last warning
  // Held while the engine takes options. That may take long, so `mu_` is not held meanwhile.
  Mutex turn_;
  engine::EngineOptions engine_options_ ABSL_GUARDED_BY(turn_);
  std::atomic<bool> inherits_;  // changes under `turn_`, and never back to true
  std::atomic<bool> group_evicts_keys_{false};
  mutable Mutex mu_;
  replication::Policy own_ ABSL_GUARDED_BY(mu_);
  replication::Policy group_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONTROL_LIVE_POLICY_H_
