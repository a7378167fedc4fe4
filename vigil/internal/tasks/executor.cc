#include "vigil/internal/tasks/executor.h"

#include <utility>

namespace vigil {

Executor::Executor(const char* thread, bool begun, ExceptionBarrier exceptions)
    : exceptions_(std::move(exceptions)),
      begun_(begun),
      worker_(std::make_shared<Worker>(thread, [this] { return Run(); })) {}

void Executor::Post(std::function<void()> task) {
  const std::shared_ptr<Worker> worker = worker_;
  {
    MutexLock lock(mu_);
    if (stopped_) return;
    tasks_.push_back(std::move(task));
    if (!begun_) return;
  }
  // Not under the lock: the thread needs it at once, and may get this core.
  worker->Wake();
}

void Executor::PostAfter(absl::Duration delay, std::function<void()> task) {
  const MonoTime time = SystemClock().Mono() + delay;
  MutexLock lock(mu_);
  if (stopped_) return;
  later_.emplace(time, std::move(task));
  worker_->Wake();
}

void Executor::Begin() {
  MutexLock lock(mu_);
  begun_ = true;
  if (!tasks_.empty()) worker_->Wake();
}

void Executor::Stop() {
  // Destroyed under no lock: they may hold the application's objects.
  std::deque<std::function<void()>> dropped;
  std::multimap<MonoTime, std::function<void()>> dropped_later;
  {
    MutexLock lock(mu_);
    stopped_ = true;
    dropped.swap(tasks_);
    dropped_later.swap(later_);
  }
  worker_->Stop();
}

size_t Executor::waiting() const {
  MutexLock lock(mu_);
  return tasks_.size();
}

void Executor::TakeDue() {
  if (later_.empty()) return;
  const auto end = later_.upper_bound(SystemClock().Mono());
  for (auto it = later_.begin(); it != end; it = later_.erase(it))
    tasks_.push_back(std::move(it->second));
}

MonoTime Executor::Run() {
  while (true) {
    std::function<void()> task;
    {
      MutexLock lock(mu_);
      TakeDue();
      if (!begun_ || tasks_.empty())
        return later_.empty() ? Worker::kIdle : later_.begin()->first;
      task = std::move(tasks_.front());
      tasks_.pop_front();
    }
    task();
  }
}

}  // namespace vigil
