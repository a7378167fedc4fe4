// TaskPool: runs tasks that may wait long, each on a thread to itself, so that
// none waits for another. The threads end when they are idle (worker.h).
//
// Thread-safety: thread-safe.
#ifndef VIGIL_ENGINE_BASE_TASK_POOL_H_
#define VIGIL_ENGINE_BASE_TASK_POOL_H_

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/base/worker.h"

namespace vigil {

class TaskPool {
 public:
  // What becomes of a task if all threads are busy, and there can be no more.
  // With kQueue, the callers must bound the number of their tasks.
  enum class WhenBusy { kRefuse, kQueue };

  TaskPool(const char* thread, size_t threads_max,
           WhenBusy when_busy = WhenBusy::kRefuse)
      : thread_(thread), threads_max_(threads_max), when_busy_(when_busy) {}
  ~TaskPool() { Stop(); }

  // An error means that `task` will not run. kResourceExhausted: there is no
  // thread for it. kCancelled: the pool has been stopped.
  absl::Status Run(std::function<void()> task);

  // Waits for the running tasks. Those that have not begun are dropped.
  // Idempotent.
  void Stop();

 private:
  // The step of workers_[number].
  MonoTime RunTasks(size_t number);

  const char* const thread_;
  const size_t threads_max_;
  const WhenBusy when_busy_;
  Mutex mu_;
  std::deque<std::function<void()>> tasks_ ABSL_GUARDED_BY(mu_);
  std::vector<std::unique_ptr<Worker>> workers_ ABSL_GUARDED_BY(mu_);
  std::vector<size_t> idle_ ABSL_GUARDED_BY(mu_);  // the warmest last
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_BASE_TASK_POOL_H_
