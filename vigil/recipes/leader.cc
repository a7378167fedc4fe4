#include "vigil/recipes/leader.h"

namespace vigil {

absl::Status WhileLeader(
    Store& store, std::string_view name,
    const std::function<absl::Status(std::stop_token, uint64_t)>& job,
    const LeaderOptions& options) {
  for (;;) {
    const auto lock = Lock::Acquire(store, name,
                                    {.ttl = options.ttl,
                                     .wait = absl::InfiniteDuration(),
                                     .cancel = options.cancel,
                                     .ack = options.ack});
    if (!lock.ok()) return lock.status();
    std::stop_source stop;
    const auto stop_job = [&] { stop.request_stop(); };
    const std::stop_callback on_loss(lock->lost(), stop_job);
    const std::stop_callback on_cancel(options.cancel, stop_job);
    if (stop.stop_requested() || !lock->held()) continue;
    absl::Status result = job(stop.get_token(), lock->token());
    if (!stop.stop_requested()) return result;
  }
}

}  // namespace vigil
