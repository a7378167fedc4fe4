// TaskPool: runs tasks that may wait long, each on a thread to itself, so that
// none waits for another. The threads end when they are idle (worker.h).
//
// Thread-safety: thread-safe.
#ifndef VIGIL_TASKS_TASK_POOL_H_
#define VIGIL_TASKS_TASK_POOL_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "engine/base/mutex.h"
#include "vigil/tasks/executor.h"

namespace vigil {

class TaskPool {
 public:
  TaskPool(const char* thread, size_t tasks_max)
      : thread_(thread), tasks_max_(tasks_max) {}
  ~TaskPool() { Stop(); }

  // False: `tasks_max` are running, there is no thread, or it has been stopped.
  bool Run(std::function<void()> task) {
    MutexLock lock(mu_);
    if (stopped_) return false;
    if (idle_.empty() && all_.size() < tasks_max_)
      idle_.push_back(
          all_.emplace_back(std::make_unique<Executor>(thread_)).get());
    if (idle_.empty() || !idle_.back()->Hold().ok()) return false;
    Executor* const executor = idle_.back();
    idle_.pop_back();
    executor->Post([this, executor, task = std::move(task)] {
      task();
      executor->Release();
      MutexLock again(mu_);
      idle_.push_back(executor);
    });
    return true;
  }

  // Waits for the running tasks. One that has not begun is dropped. Idempotent.
  void Stop() {
    std::vector<Executor*> executors;
    {
      MutexLock lock(mu_);
      stopped_ = true;
      for (const auto& each : all_) executors.push_back(each.get());
    }
    for (Executor* const each : executors) each->Stop();
  }

 private:
  const char* const thread_;
  const size_t tasks_max_;
  Mutex mu_;
  std::vector<std::unique_ptr<Executor>> all_ ABSL_GUARDED_BY(mu_);
  std::vector<Executor*> idle_ ABSL_GUARDED_BY(mu_);  // the warmest last
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace vigil

#endif  // VIGIL_TASKS_TASK_POOL_H_
