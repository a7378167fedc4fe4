// Shortage: what a storage lacks for the time being: space, descriptors or the
// kernel's memory. Unlike a failure it ends by itself.
//
//   low      the volume has no room for the next snapshot. Only writes that free
//            space are admitted
//   blocked  an operation on a file was refused, and is repeated until it
//            succeeds. No write is admitted
//
// So to its callers a full disk is one that hangs, and says why. Nothing has to
// be undone or reopened afterwards. (MySQL waits for a full disk like this.)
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
  // The system does not tell when a shortage is over, so it is polled.
  static constexpr absl::Duration kPollInterval = absl::Milliseconds(20);

  // `logger` is told when a shortage begins, and when it ends.
  explicit Shortage(Logger logger = {}) : logger_(std::move(logger)) {}

  // Operations wait only between these two calls: whoever opens or closes a
  // node wants an answer. EndWaits() is final, and also ends those that wait.
  void BeginWaits() { begun_ = true; }

  void EndWaits();

  // Calls `attempt` until it lacks nothing or may not wait. It returns what it
  // lacks, or an empty string.
  void Retry(absl::FunctionRef<std::string()> attempt);

  // Says why the volume is low; empty: it is not.
  void SetLow(std::string why);

  bool blocked() const { return waiting_ > 0; }
  bool low() const { return low_; }
  bool any() const { return blocked() || low(); }

  // kResourceExhausted with the cause; OK if nothing is lacking.
  absl::Status status() const;

 private:
  // False: waits have ended.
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
