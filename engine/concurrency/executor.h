// Executor: a queue of tasks, and the threads that run them. The threads begin when they
// are needed, and end when they are idle (worker.h). With one thread, the tasks run in
// order: so a node calls the application back, and a callback that takes its time delays
// only other callbacks. With several, a task that waits holds up no other.
//
// Until Stop() no task is dropped, so whoever posts tasks must bound how many wait.
//
// Thread-safety: thread-safe. Tasks run, and are destroyed, under no lock.
// Invariant: for n waiting tasks, the first n idle workers have been woken.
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
  const char* thread = "vigil-callback";  // the name of its threads
  size_t threads_max = 1;
  // Whether TryPost() accepts a task that has to wait for a thread.
  bool queues = true;
  // Otherwise no task runs before Begin().
  bool begun = true;
  ExceptionBarrier exceptions = {};
};

class Executor {
 public:
  explicit Executor(ExecutorOptions options = {});
  ~Executor() { Stop(); }

  // An error means that `task` will not run. kResourceExhausted: there is no
  // thread for it. kCancelled: Stop() was called.
  absl::Status TryPost(std::function<void()> task);
  // Waits for the running tasks, and destroys the others without running them.
  // Idempotent.
  void Stop();
  size_t waiting() const;
  // A task must not throw: it calls the application behind this.
  const ExceptionBarrier& exceptions() const { return options_.exceptions; }

  // The rest is for an executor with one thread. While the system refuses that
  // thread, tasks wait for a Retry().
  void Post(std::function<void()> task);
  void PostAfter(absl::Duration delay, std::function<void()> task);
  void Begin();
  // As those of Worker.
  absl::Status Hold() { return first_->Hold(); }
  void Release() { first_->Release(); }
  bool Retry() { return first_->Retry(); }
  bool IsCurrentThread() const { return first_->IsCurrent(); }

 private:
  void AddWorker() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // The step of workers_[number].
  MonoTime Run(size_t number);
  void TakeDue() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const ExecutorOptions options_;
  mutable Mutex mu_;
  std::deque<std::function<void()>> tasks_ ABSL_GUARDED_BY(mu_);
  std::multimap<MonoTime, std::function<void()>> later_ ABSL_GUARDED_BY(mu_);
  bool begun_ ABSL_GUARDED_BY(mu_) = options_.begun;
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  std::vector<std::shared_ptr<Worker>> workers_ ABSL_GUARDED_BY(mu_);
  // Those that are in no task, the warmest first.
  std::vector<size_t> idle_ ABSL_GUARDED_BY(mu_);
  // Shared with Post(): its task may end this object before it has returned.
  std::shared_ptr<Worker> first_;
};

}  // namespace vigil

#endif  // VIGIL_ENGINE_CONCURRENCY_EXECUTOR_H_
