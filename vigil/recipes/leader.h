// LeaderElection: runs a job in one process of a group at a time. Every process calls it.
//
//   vigil::LeaderElection(store, "cron").WhileLeader([](std::stop_token stop, uint64_t token) {
//     while (!stop.stop_requested()) RunNextTask(token);
//   });
//
// The leader is the holder of the Lock of that name (lock.h). It need not be the master, and stays
// the leader through a failover. target.h says what all recipes share.
#ifndef VIGIL_RECIPES_LEADER_H_
#define VIGIL_RECIPES_LEADER_H_

#include <cstdint>
#include <functional>
#include <stop_token>
#include <string>
#include <string_view>
#include <type_traits>

#include "absl/status/status.h"
#include "vigil/recipes/lock.h"

#pragma GCC visibility push(default)
namespace vigil {

class LeaderElection {
 public:
  using Job = std::function<absl::Status(std::stop_token stop, uint64_t token)>;

  LeaderElection(Store& store, OneString name, const LockOptions& options = {})
      : store_(&store), lock_(store, name, options) {}
  LeaderElection(CacheNode& node, OneString name, const LockOptions& options = {})
      : LeaderElection(internal::StoreOf(node), name, options) {}

  // Waits until the caller is the leader, and runs `job` on this thread with the fencing token. If
  // leadership may be lost, `stop` is requested a fifth of the ttl before another job can begin
  // (unless this process is paused). After the stopped job has returned, the call waits to become
  // leader again. If the job throws, leadership is released and the exception propagates to the
  // caller.
  //
  // `cancel` stops the job or the wait. Closing the store does the same, and waits up to five
  // seconds for the job. In both cases the next process becomes leader as soon as the job has
  // returned.
  //   OK          the job has returned although it was not stopped; the next process leads
  //   kCancelled  `cancel` was requested, or the store was closed
  //   others      the error of a job that was not stopped, or a permanent error of Lock::Acquire
  absl::Status WhileLeader(const Job& job, const std::stop_token& cancel = {}) const;
  // The overload for a job that returns void.
  template <typename Function>
  requires std::is_void_v<std::invoke_result_t<Function&, std::stop_token, uint64_t>> absl::Status
  WhileLeader(Function&& job, const std::stop_token& cancel = {})
  const {
    const auto run = [&job](const std::stop_token& stop, uint64_t token) {
      job(stop, token);
      return absl::OkStatus();
    };
    return WhileLeader(run, cancel);
  }

  // Returns the LockOptions::holder of the current leader, as the master sees it. Returns kNotFound
  // if there is no leader, or if the last leader has not renewed its lease within its ttl.
  absl::StatusOr<std::string> Leader() const;

 private:
  Store* store_;
  Lock lock_;
};

}  // namespace vigil
#pragma GCC visibility pop

#endif  // VIGIL_RECIPES_LEADER_H_
