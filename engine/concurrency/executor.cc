#include "engine/concurrency/executor.h"

#include <utility>

namespace vigil {

Executor::Executor(ExecutorOptions options) : options_(std::move(options)) {
  MutexLock lock(mu_);
  AddWorker();
  first_ = workers_.front();
}

void Executor::AddWorker() {
  const size_t number = workers_.size();
  workers_.push_back(
      std::make_shared<Worker>(options_.thread, [this, number] { return Run(number); }));
  idle_.push_back(number);
}

absl::Status Executor::TryPost(std::function<void()> task) {
  MutexLock lock(mu_);
  if (stopped_) return absl::CancelledError("the server is shutting down");
  const size_t place = tasks_.size();
  if (place >= idle_.size() && workers_.size() < options_.threads_max) AddWorker();
  const bool has_thread = place < idle_.size() && workers_[idle_[place]]->Wake();
  const bool any_at_work = place > 0 || idle_.size() < workers_.size();
  if (!has_thread && !(options_.queues && any_at_work)) {
    return absl::ResourceExhaustedError(
        "no thread is free, and none can be started; nothing was done");
  }
  tasks_.push_back(std::move(task));
  return absl::OkStatus();
}

void Executor::Post(std::function<void()> task) {
  const std::shared_ptr<Worker> worker = first_;
  {
    MutexLock lock(mu_);
    if (stopped_) return;
    tasks_.push_back(std::move(task));
    if (!begun_) return;
  }
  // Wake the worker after unlocking. The worker needs the lock at once, and may preempt this
  // thread.
  worker->Wake();
}

void Executor::PostAfter(absl::Duration delay, std::function<void()> task) {
  const MonoTime time = SystemClock().Mono() + delay;
  MutexLock lock(mu_);
  if (stopped_) return;
  later_.emplace(time, std::move(task));
  first_->Wake();
}

void Executor::Begin() {
  MutexLock lock(mu_);
  begun_ = true;
  if (!tasks_.empty()) first_->Wake();
}

void Executor::Stop() {
  // The dropped tasks are destroyed outside the lock, because they may own application objects.
  std::deque<std::function<void()>> dropped;
  std::multimap<MonoTime, std::function<void()>> dropped_later;
  std::vector<std::shared_ptr<Worker>> workers;
  {
    MutexLock lock(mu_);
    stopped_ = true;
    dropped.swap(tasks_);
    dropped_later.swap(later_);
    workers = workers_;
  }
  for (const std::shared_ptr<Worker>& each : workers) each->Stop();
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

MonoTime Executor::Run(size_t number) {
  while (true) {
    std::function<void()> task;
    {
      MutexLock lock(mu_);
      TakeDue();
      std::erase(idle_, number);
      if (!begun_ || tasks_.empty()) {
        idle_.insert(idle_.begin(), number);
        return later_.empty() ? Worker::kIdle : later_.begin()->first;
      }
      task = std::move(tasks_.front());
      tasks_.pop_front();
    }
    task();
  }
}

}  // namespace vigil
