// LivePolicy: compares the options of this node with the policy in its log (replication/protocol/
// policy.h). The engine obeys whichever keeps more keys, so a node with outdated options does not
// evict the group's data when it becomes master. It obeys the group's limits, whatever the options
// are. Options that are overruled are reported.
//
// Thread-safety: thread-safe, but Tick() has one caller at a time. No method waits.
// Lifetime: `engine` and `member` outlive it.
#ifndef VIGIL_INTERNAL_CONTROL_LIVE_POLICY_H_
#define VIGIL_INTERNAL_CONTROL_LIVE_POLICY_H_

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

class LivePolicy {
 public:
  // `own.limits` are in force until the group has recorded some. They differ from those of the
  // options, `configured`, if more databases have keys.
  LivePolicy(const replication::Policy& own,
             const replication::GroupLimits& configured, engine::Engine& engine,
             const replication::MemberPort& member, Logger logger);

  // Call it whenever the member's configuration may have changed.
  void Update();
  void SetOwn(const replication::Policy& own);
  // Logs a new warning. Call it regularly.
  void Tick();
  // Corrects the eviction policy, and adds the warnings.
  void Report(NodeStatus& status) const;

 private:
  std::string MemoryWarning() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  std::string ModeWarning() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  std::string LimitsWarning() const;

  const replication::GroupLimits asked_;
  const replication::GroupLimits configured_;
  engine::Engine& engine_;
  const replication::MemberPort& member_;
  const Logger logger_;
  std::string logged_;  // the last warning
  mutable Mutex mu_;
  replication::Policy own_ ABSL_GUARDED_BY(mu_);
  replication::Policy group_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONTROL_LIVE_POLICY_H_
