// Executor is a queue of tasks with the threads that run them. Threads start on demand and exit
// when idle (worker.h). With one thread, tasks run in order. A node runs the application's
// callbacks this way, so a slow callback delays only other callbacks. With several threads, a
// blocked task does not delay other tasks.
//
// No task is dropped before Stop(), so callers must limit the number of queued tasks.
//
// Thread-safety: thread-safe. No lock is held while a task runs or is destroyed.
// Invariant: if n tasks are queued, the first n idle workers have been woken.
#ifndef VIGIL_ENGINE_CONCURRENCY_EXECUTOR_H_
#define VIGIL_ENGINE_CONCURRENCY_EXECUTOR_H_

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "engine/base/exception_barrier.h"
#include "engine/concurrency/clock.h"
#include "engine/concurrency/mutex.h"
#include "engine/concurrency/worker.h"

namespace vigil {

struct ExecutorOptions {
  const char* thread = "vigil-callback";  // The name of the executor's threads.
  size_t threads_max = 1;
  // Whether TryPost() accepts a task that has to wait for a thread.
  bool queues = true;
  // If false, no task runs until Begin() is called.
  bool begun = true;
  ExceptionBarrier exceptions = {};
};

class Executor {
 public:
  explicit Executor(ExecutorOptions options = {});
  ~Executor() { Stop(); }

  // Queues `task`. After an error the task will not run. Returns kResourceExhausted if no thread is
  // available, and kCancelled if Stop() was called.
  absl::Status TryPost(std::function<void()> task);
  // Waits for the running tasks, and destroys the others without running them.
  // Idempotent.
  void Stop();
  size_t waiting() const;
  // Returns the barrier that catches and logs exceptions. A task must not throw, so it must call
  // application code through this barrier.
  const ExceptionBarrier& exceptions() const { return options_.exceptions; }

  // The remaining methods are for an executor with one thread. If that thread cannot be started,
  // tasks stay queued until Retry() succeeds.
  void Post(std::function<void()> task);
  void PostAfter(absl::Duration delay, std::function<void()> task);
  void Begin();
  // These methods forward to the executor's only Worker (see worker.h).
  absl::Status Hold() { return first_->Hold(); }
  void Release() { first_->Release(); }
  bool Retry() { return first_->Retry(); }
  bool IsCurrentThread() const { return first_->IsCurrent(); }

 private:
  void AddWorker() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Runs tasks until the queue is empty. This is the step function of workers_[number].
  MonoTime Run(size_t number);
  void TakeDue() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const ExecutorOptions options_;
  mutable Mutex mu_;
  std::deque<std::function<void()>> tasks_ ABSL_GUARDED_BY(mu_);
  std::multimap<MonoTime, std::function<void()>> later_ ABSL_GUARDED_BY(mu_);
  bool begun_ ABSL_GUARDED_BY(mu_) = options_.begun;
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  std::vector<std::shared_ptr<Worker>> workers_ ABSL_GUARDED_BY(mu_);
  // The indexes of the workers that are not running a task, most recently active first.
  std::vector<size_t> idle_ ABSL_GUARDED_BY(mu_);
  // The same worker as workers_[0]. Post() copies this pointer, because the posted task may destroy
  // the executor before Post() returns.
  std::shared_ptr<Worker> first_;
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_EXECUTOR_H_
