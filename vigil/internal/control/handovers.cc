#include "vigil/internal/control/handovers.h"

#include <algorithm>
#include <atomic>
#include <memory>

#include "absl/strings/str_cat.h"
#include "engine/base/signal.h"

namespace vigil {

absl::Status Handovers::Failover(const std::string& target,
                                 absl::Duration timeout) {
  return Await(target,
               std::clamp(timeout, absl::ZeroDuration(), absl::Hours(24)),
               /*leaving=*/false, stop_.get_token());
}

void Handovers::SetHealth(const absl::Status& health) {
  if (!replicator_.SetApplicationHealthy(health.ok())) return;
  LogMessage(logger_, health.ok() ? LogLevel::kNotice : LogLevel::kWarning,
             health.ok() ? "the application is healthy again"
                         : absl::StrCat("the application is unhealthy: ",
                                        health.ToString()));
  monitor_.MemberChanged();
}

void Handovers::Leave(absl::Duration timeout) {
  if (replicator_.view().configuration.voters().size() < 2) return;
  const absl::Status left = Await({}, timeout, /*leaving=*/true, {});
  if (left.ok()) return;
  LogMessage(logger_, LogLevel::kNotice,
             absl::StrCat("closing without a handover: ", left.message()));
}

absl::Status Handovers::Await(const std::string& target, absl::Duration timeout,
                              bool leaving, std::stop_token stop) {
  struct Result {
    absl::Status status;  // written once, before `done`
    std::atomic<bool> done{false};
    Signal changed;
  };
  const auto result = std::make_shared<Result>();
  const std::stop_callback wake(stop, [&] { result->changed.Notify(); });
  const MonoTime deadline = clock_.Mono() + timeout;
  // The sentinel's answer says why, so it gets a moment more.
  const MonoTime give_up =
      deadline + std::min(timeout / 4, absl::Milliseconds(250));
  if (!stop.stop_requested()) {
    monitor_.AskFailover(target, deadline, leaving,
                         [result](absl::Status status) {
                           result->status = std::move(status);
                           result->done = true;
                           result->changed.Notify();
                         });
  }
  for (;;) {
    const uint64_t seen = result->changed.Seen();
    if (stop.stop_requested()) {
      return absl::CancelledError(
          "the node is being destroyed; the master may change all the same");
    }
    if (result->done) return result->status;
    if (!result->changed.WaitPast(seen, give_up)) {
      return absl::DeadlineExceededError(
          "this node's sentinel did not answer in time; the master may change "
          "all the same");
    }
  }
}

}  // namespace vigil
