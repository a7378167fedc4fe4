#include "engine/base/task_pool.h"

#include <algorithm>
#include <utility>

namespace vigil {

absl::Status TaskPool::Run(std::function<void()> task) {
  MutexLock lock(mu_);
  if (stopped_) return absl::CancelledError("the server is shutting down");
  if (const size_t next = workers_.size();
      idle_.empty() && next < threads_max_) {
    workers_.push_back(std::make_unique<Worker>(
        thread_, [this, next] { return RunTasks(next); }));
    idle_.push_back(next);
  }
  if (!idle_.empty() && workers_[idle_.back()]->Wake()) {
    idle_.pop_back();
  } else if (when_busy_ == WhenBusy::kRefuse ||
             idle_.size() == workers_.size()) {
    return absl::ResourceExhaustedError(
        "no thread is free, and none can be started; nothing was done");
  }
  tasks_.push_back(std::move(task));
  return absl::OkStatus();
}

MonoTime TaskPool::RunTasks(size_t number) {
  while (true) {
    std::function<void()> task;
    {
      MutexLock lock(mu_);
      // A step may come without a Run().
      if (std::ranges::count(idle_, number) > 0) return Worker::kIdle;
      if (tasks_.empty()) {
        idle_.push_back(number);
        return Worker::kIdle;
      }
      task = std::move(tasks_.front());
      tasks_.pop_front();
    }
    task();
  }
}

void TaskPool::Stop() {
  std::deque<std::function<void()>> dropped;  // destroyed under no lock
  std::vector<Worker*> workers;
  {
    MutexLock lock(mu_);
    stopped_ = true;
    dropped.swap(tasks_);
    for (const auto& each : workers_) workers.push_back(each.get());
  }
  for (Worker* const each : workers) each->Stop();
}

}  // namespace vigil
