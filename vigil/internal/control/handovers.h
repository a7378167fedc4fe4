// Handovers: implements the application's calls that move the master role to another node. The
// sentinel does the work (sentinel/failover/failover_calls.h). This class lets a thread wait for
// the result, and enforces the timeout even if the sentinel is blocked on the disk.
//
// Thread-safety: thread-safe.
// Lifetime: the arguments of the constructor must outlive this object. A call that was cancelled
// through its stop token does not access this object again.
#ifndef VIGIL_INTERNAL_CONTROL_HANDOVERS_H_
#define VIGIL_INTERNAL_CONTROL_HANDOVERS_H_

#include <algorithm>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "engine/base/logger.h"
#include "engine/concurrency/clock.h"
#include "replication/replicator.h"
#include "sentinel/monitor.h"
#include "vigil/internal/tasks/one_shot.h"

namespace vigil {

class Handovers {
 public:
  // REQUIRES: `monitor` has started.
  Handovers(replication::Replicator& replicator, sentinel::Monitor& monitor, const Clock& clock,
            Logger logger)
      : replicator_(replicator), monitor_(monitor), clock_(clock), logger_(std::move(logger)) {}

  // Implements NodeAdmin::Failover. Returns kCancelled once a stop is requested on `closing`.
  absl::Status Failover(const std::string& target, absl::Duration timeout,
                        std::stop_token closing) {
    return Await(target, std::clamp(timeout, absl::ZeroDuration(), absl::Hours(24)),
                 /*leaving=*/false, std::move(closing));
  }

  void SetHealth(const absl::Status& health) {
    if (!replicator_.SetApplicationHealthy(health.ok())) return;
    LogMessage(logger_, health.ok() ? LogSeverity::kNotice : LogSeverity::kWarning,
               health.ok() ? "the application is healthy again"
                           : absl::StrCat("the application is unhealthy: ", health.ToString()));
    monitor_.MemberChanged();
  }

  // Called when the node closes. If this node is master, tries to hand over to another member.
  void Leave(absl::Duration timeout) {
    if (replicator_.view().configuration.voters().size() < 2) return;
    const absl::Status left = Await({}, timeout, /*leaving=*/true, {});
    if (left.ok()) return;
    LogMessage(logger_, LogSeverity::kNotice,
               absl::StrCat("closing without a handover: ", left.message()));
  }

 private:
  absl::Status Await(const std::string& target, absl::Duration timeout, bool leaving,
                     std::stop_token stop) {
    const auto answer = std::make_shared<OneShot<absl::Status>>();
    const MonoTime deadline = clock_.Mono() + timeout;
    // Wait a little beyond the deadline, because the sentinel's own error explains what went wrong.
    const MonoTime give_up = deadline + std::min(timeout / 4, absl::Milliseconds(250));
    if (!stop.stop_requested()) {
      monitor_.AskFailover(target, deadline, leaving,
                           [answer](absl::Status status) { answer->Set(status); });
    }
    const bool answered = answer->Await({give_up, stop});
    if (stop.stop_requested()) {
      return absl::CancelledError(
          "the node is being destroyed; the master may change all the same");
    }
    if (answered) return answer->Get();
    return absl::DeadlineExceededError(
        "this node's sentinel did not answer in time; the master may change all the same");
  }

  replication::Replicator& replicator_;
  sentinel::Monitor& monitor_;
  const Clock& clock_;
  const Logger logger_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONTROL_HANDOVERS_H_
