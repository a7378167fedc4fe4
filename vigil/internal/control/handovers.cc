#include "vigil/internal/control/handovers.h"

#include <algorithm>
#include <memory>

#include "absl/strings/str_cat.h"
#include "vigil/internal/tasks/one_shot.h"

namespace vigil {

absl::Status Handovers::Failover(const std::string& target,
                                 absl::Duration timeout,
                                 std::stop_token closing) {
  return Await(target,
               std::clamp(timeout, absl::ZeroDuration(), absl::Hours(24)),
               /*leaving=*/false, std::move(closing));
}

void Handovers::SetHealth(const absl::Status& health) {
  if (!replicator_.SetApplicationHealthy(health.ok())) return;
  LogMessage(
      logger_, health.ok() ? LogSeverity::kNotice : LogSeverity::kWarning,
      health.ok()
          ? "the application is healthy again"
          : absl::StrCat("the application is unhealthy: ", health.ToString()));
  monitor_.MemberChanged();
}

void Handovers::Leave(absl::Duration timeout) {
  if (replicator_.view().configuration.voters().size() < 2) return;
  const absl::Status left = Await({}, timeout, /*leaving=*/true, {});
  if (left.ok()) return;
  LogMessage(logger_, LogSeverity::kNotice,
             absl::StrCat("closing without a handover: ", left.message()));
}

absl::Status Handovers::Await(const std::string& target, absl::Duration timeout,
                              bool leaving, std::stop_token stop) {
  const auto answer = std::make_shared<OneShot<absl::Status>>();
  const MonoTime deadline = clock_.Mono() + timeout;
  // The sentinel's answer says why, so it gets a moment more.
  const MonoTime give_up =
      deadline + std::min(timeout / 4, absl::Milliseconds(250));
  if (!stop.stop_requested()) {
    monitor_.AskFailover(
        target, deadline, leaving,
        [answer](absl::Status status) { answer->Set(status); });
  }
  const bool answered = answer->Await({give_up, stop});
  if (stop.stop_requested()) {
    return absl::CancelledError(
        "the node is being destroyed; the master may change all the same");
  }
  if (answered) return answer->Get();
  return absl::DeadlineExceededError(
      "this node's sentinel did not answer in time; the master may change "
      "all the same");
}

}  // namespace vigil
