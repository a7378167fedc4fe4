#include "vigil/redis/session/workers.h"

#include <pthread.h>
#include <signal.h>

#include <chrono>
#include <string>
#include <system_error>
#include <utility>

namespace vigil::redis {
namespace {

// So many clients at once can wait for the master, or under back-pressure.
constexpr size_t kWorkersMax = 64;
constexpr std::chrono::seconds kWorkerIdleTime{2};

}  // namespace

absl::StatusOr<std::thread> StartThread(const char* name,
                                        std::function<void()> body) {
  // A thread inherits the mask. A fault must still reach the application's handler.
  sigset_t blocked, before;
  sigfillset(&blocked);
  for (const int fault : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGPROF})
    sigdelset(&blocked, fault);
  pthread_sigmask(SIG_BLOCK, &blocked, &before);
  absl::StatusOr<std::thread> thread;
  try {
    thread = std::thread([name, run = std::move(body)] {
      pthread_setname_np(pthread_self(), name);
      run();
    });
  } catch (const std::system_error& error) {
    thread = absl::ResourceExhaustedError(
        std::string("no thread could be started: ") + error.what());
  }
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return thread;
}

absl::Status Workers::Run(std::function<void()> task) {
  const std::lock_guard lock(mutex_);
  if (stopped_) return absl::CancelledError("the server is shutting down");
  if (tasks_.size() >= idle_ && threads_.size() < kWorkersMax) {
    const auto self = threads_.emplace(threads_.end());
    auto thread = StartThread("vigil-redis-job", [this, self] { Work(self); });
    if (thread.ok()) {
      *self = *std::move(thread);
    } else {
      threads_.erase(self);
      if (threads_.empty()) return thread.status();
    }
  }
  tasks_.push_back(std::move(task));
  changed_.notify_one();
  return absl::OkStatus();
}

void Workers::Work(std::list<std::thread>::iterator self) {
  std::unique_lock lock(mutex_);
  while (true) {
    ++idle_;
    changed_.wait_for(lock, kWorkerIdleTime,
                      [this] { return stopped_ || !tasks_.empty(); });
    --idle_;
    if (stopped_) return;
    if (tasks_.empty()) break;
    std::function<void()> task = std::move(tasks_.front());
    tasks_.pop_front();
    lock.unlock();
    std::exchange(task, nullptr)();
    lock.lock();
  }
  std::thread previous = std::exchange(ended_, std::move(*self));
  threads_.erase(self);
  lock.unlock();
  if (previous.joinable()) previous.join();
}

void Workers::Stop() {
  {
    const std::lock_guard lock(mutex_);
    stopped_ = true;
    changed_.notify_all();
  }
  // No thread changes these any more.
  for (std::thread& thread : threads_) thread.join();
  threads_.clear();
  if (ended_.joinable()) ended_.join();
  tasks_.clear();
}

}  // namespace vigil::redis
