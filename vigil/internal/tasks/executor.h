// Executor: the one thread on which a node calls the application back. A
// callback that takes its time delays only other callbacks. The thread ends
// while there are none (worker.h).
//
// No task is ever dropped, so whoever posts tasks must bound how many wait. For
// the role, one task in the queue is enough, because it reports the latest
// role. The number of operations is limited where they are accepted.
#ifndef VIGIL_INTERNAL_TASKS_EXECUTOR_H_
#define VIGIL_INTERNAL_TASKS_EXECUTOR_H_

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/base/worker.h"
#include "vigil/internal/tasks/exception_barrier.h"

namespace vigil {

// Thread-safe.
class Executor {
 public:
  // `thread` names the thread. Unless `begun`, no task runs before Begin().
  explicit Executor(const char* thread = "vigil-callback", bool begun = true,
                    ExceptionBarrier exceptions = {});
  ~Executor() { Stop(); }

  // Runs `task` after the tasks that were posted before. REQUIRES: the caller
  // bounds the number of its tasks that wait.
  void Post(std::function<void()> task);
  // Posts `task` after `delay`.
  void PostAfter(absl::Duration delay, std::function<void()> task);
  void Begin();
  // Waits for the running task, and destroys the others without running them.
  // Idempotent.
  void Stop();
  // As those of Worker.
  absl::Status Hold() { return worker_->Hold(); }
  void Release() { worker_->Release(); }
  void Retry() { worker_->Retry(); }
  bool IsCurrentThread() const { return worker_->IsCurrent(); }
  size_t waiting() const;
  // A task must not throw: it calls the application behind this.
  const ExceptionBarrier& exceptions() const { return exceptions_; }

 private:
  MonoTime Run();
  void TakeDue() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const ExceptionBarrier exceptions_;
  mutable Mutex mu_;
  std::deque<std::function<void()>> tasks_ ABSL_GUARDED_BY(mu_);
  std::multimap<MonoTime, std::function<void()>> later_ ABSL_GUARDED_BY(mu_);
  bool begun_ ABSL_GUARDED_BY(mu_);
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  // Shared with Post(): its task may end this object before it has returned.
  const std::shared_ptr<Worker> worker_;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_TASKS_EXECUTOR_H_
