#include "vigil/recipes/leader.h"

#include "vigil/internal/recipes/calls.h"

namespace vigil {

absl::Status LeaderElection::WhileLeader(const Job& job, const std::stop_token& cancel) const {
  const recipes::CloseGuard ending(*store_, cancel);
  while (!ending.token().stop_requested()) {
    const auto guard = lock_.Acquire(absl::InfiniteDuration(), ending.token());
    if (!guard.ok()) return guard.status();
    std::stop_source stop;
    const auto stop_job = [&] { stop.request_stop(); };
    const std::stop_callback on_loss(guard->lost(), stop_job);
    const std::stop_callback on_end(ending.token(), stop_job);
    if (stop.stop_requested() || !guard->held()) continue;
    absl::Status result = job(stop.get_token(), guard->token());
    if (!stop.stop_requested()) return result;
  }
  return absl::CancelledError("the call was cancelled, or the store was closed");
}

absl::StatusOr<std::string> LeaderElection::Leader() const {
  absl::StatusOr<LockStatus> status = lock_.status();
  if (!status.ok()) return status.status();
  if (status->heartbeat_age >= status->ttl) return absl::NotFoundError("nobody leads");
  return std::move(status->holder);
}

}  // namespace vigil
