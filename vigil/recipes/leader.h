// WhileLeader: runs a job in one process of a group at a time. Every process calls it.
//
//   vigil::WhileLeader(store, "cron", [](std::stop_token stop, uint64_t token) {
//     while (!stop.stop_requested()) RunNextTask(token);
//   });
//
// The leader is the holder of the Lock of that name (lock.h). It need not be the master,
// and stays the leader through a failover.
#ifndef VIGIL_RECIPES_LEADER_H_
#define VIGIL_RECIPES_LEADER_H_

#include <cstdint>
#include <functional>
#include <stop_token>
#include <string_view>
#include <type_traits>

#include "absl/status/status.h"
#include "vigil/recipes/lock.h"

#pragma GCC visibility push(default)
namespace vigil {

struct LeaderOptions {
  Duration ttl = LockOptions().ttl;  // as in LockOptions, like `ack`
  // Stops the job, or the wait. The caller stays the leader until the job has returned.
  std::stop_token cancel = {};
  Ack ack = Ack::kQuorum;
};

// Waits until the caller is the leader, and runs `job` on this thread, with the fencing
// token. If the lead may be lost, `stop` is requested a fifth of the ttl before another
// job can begin (unless this process is paused). When the job has returned, the call then
// waits for the lead again. An exception of the job gives the lead up, and passes to the caller.
//   OK          the job has returned although it was not stopped; the next process leads
//   kCancelled  `cancel` was requested, or the store was closed
//   others      the error of a job that was not stopped; or those errors of
//               Lock::Acquire that waiting does not cure
absl::Status WhileLeader(Store& store, std::string_view name,
                         const std::function<absl::Status(std::stop_token stop,
                                                          uint64_t token)>& job,
                         const LeaderOptions& options = {});

// For a job that returns nothing.
template <typename Job>
requires std::is_void_v<std::invoke_result_t<Job&, std::stop_token, uint64_t>>
    absl::Status WhileLeader(Store& store, std::string_view name, Job&& job,
                             const LeaderOptions& options = {}) {
  const auto run = [&job](const std::stop_token& stop, uint64_t token) {
    job(stop, token);
    return absl::OkStatus();
  };
  return WhileLeader(store, name, run, options);
}

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_RECIPES_LEADER_H_
