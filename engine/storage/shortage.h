// Shortage tracks whether a storage temporarily lacks disk space, descriptors or kernel memory.
// Unlike a failure, a shortage ends without a restart. There are two states:
//
//   low      the volume has no room for the next snapshot. Only writes that free
//            space are admitted
//   blocked  an operation on a file was refused, and is repeated until it
//            succeeds. No write is admitted
//
// So to callers, a full disk looks like a stalled disk, and status() gives the reason. Nothing has
// to be undone or reopened afterwards. MySQL waits for a full disk in the same way.
//
// Time: the machine's monotonic clock.
// Thread-safety: thread-safe.
#ifndef VIGIL_ENGINE_STORAGE_SHORTAGE_H_
#define VIGIL_ENGINE_STORAGE_SHORTAGE_H_

#include <atomic>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/time/time.h"
#include "engine/base/logger.h"
#include "engine/concurrency/mutex.h"

namespace vigil::engine {

class Shortage {
 public:
  // The system does not announce the end of a shortage, so operations are retried at this interval.
  static constexpr absl::Duration kPollInterval = absl::Milliseconds(20);

  // The beginning and the end of each shortage are logged to `logger`.
  explicit Shortage(Logger logger = {}) : logger_(std::move(logger)) {}

  // Operations wait only between BeginWaits() and EndWaits(), because opening or closing a node
  // must not hang. EndWaits() is final, and also ends the waits in progress.
  void BeginWaits() { begun_ = true; }

  void EndWaits();

  // Calls `attempt` until it reports no shortage, or until waiting is not allowed. `attempt`
  // returns a description of the missing resource, or an empty string if nothing is missing.
  void Retry(absl::FunctionRef<std::string()> attempt);

  // Sets the reason why the volume is low on space. An empty string clears the low state.
  void SetLow(std::string why);

  bool blocked() const { return waiting_ > 0; }
  bool low() const { return low_; }
  bool any() const { return blocked() || low(); }

  // Returns kResourceExhausted with the cause during a shortage, and OK otherwise.
  absl::Status status() const;

 private:
  // Sleeps for kPollInterval. Returns false if EndWaits() was called.
  bool Sleep();

  void Count(int waiters, std::string lacking);

  void Report() const;

  const Logger logger_;
  std::atomic<bool> begun_{false};
  mutable Mutex mu_;
  CondVar ended_changed_;
  std::string blocked_by_ ABSL_GUARDED_BY(mu_);
  std::string low_because_ ABSL_GUARDED_BY(mu_);
  // Written under mu_, read without it.
  std::atomic<bool> ended_{false};
  std::atomic<int> waiting_{0};
  std::atomic<bool> low_{false};
};

}  // namespace vigil::engine

#endif  // VIGIL_ENGINE_STORAGE_SHORTAGE_H_
