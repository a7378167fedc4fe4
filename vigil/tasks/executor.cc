#include "vigil/tasks/executor.h"

#include <utility>

namespace vigil {

Executor::Executor(const char* thread, bool begun)
    : begun_(begun), thread_(thread, [this] { Run(); }) {}

void Executor::Post(std::function<void()> task) {
  const std::shared_ptr<Signal> changed = changed_;
  {
    MutexLock lock(mu_);
    if (stopped_) return;
    tasks_.push_back(std::move(task));
  }
  // Not under the lock: the thread needs it at once, and may get this core.
  changed->Notify();
}

void Executor::PostAfter(absl::Duration delay, std::function<void()> task) {
  const MonoTime time = SystemClock().Mono() + delay;
  MutexLock lock(mu_);
  if (stopped_) return;
  later_.emplace(time, std::move(task));
  changed_->Notify();
}

void Executor::Begin() {
  MutexLock lock(mu_);
  begun_ = true;
  changed_->Notify();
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
    changed_->Notify();
  }
  thread_.Join();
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

void Executor::Run() {
  while (true) {
    const uint64_t seen = changed_->Seen();
    std::function<void()> task;
    MonoTime until = MonoTime::InfiniteFuture();
    {
      MutexLock lock(mu_);
      if (stopped_) return;
      TakeDue();
      if (!later_.empty()) until = later_.begin()->first;
      if (begun_ && !tasks_.empty()) {
        task = std::move(tasks_.front());
        tasks_.pop_front();
      }
    }
    if (task) {
      task();
    } else {
      changed_->WaitPast(seen, until);
    }
  }
}

}  // namespace vigil
