// Executor: the one thread on which a node calls the application back. A
// callback that takes its time delays only other callbacks.
//
// No task is ever dropped, so whoever posts tasks must bound how many wait. For
// the role, one task in the queue is enough, because it reports the latest
// role. The number of operations is limited where they are accepted.
#ifndef VIGIL_TASKS_EXECUTOR_H_
#define VIGIL_TASKS_EXECUTOR_H_

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>

#include "absl/time/time.h"
#include "engine/base/clock.h"
#include "engine/base/mutex.h"
#include "engine/base/signal.h"
#include "engine/base/thread.h"

namespace vigil {

// Thread-safe.
class Executor {
 public:
  // `thread` names the thread. Unless `begun`, no task runs before Begin().
  explicit Executor(const char* thread = "vigil-callback", bool begun = true);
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
  bool IsCurrentThread() const { return thread_.IsCurrent(); }
  size_t waiting() const;

 private:
  void Run();
  void TakeDue() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  // Shared with Post(): its task may end this object before it has returned.
  const std::shared_ptr<Signal> changed_ = std::make_shared<Signal>();
  mutable Mutex mu_;
  std::deque<std::function<void()>> tasks_ ABSL_GUARDED_BY(mu_);
  std::multimap<MonoTime, std::function<void()>> later_ ABSL_GUARDED_BY(mu_);
  bool begun_ ABSL_GUARDED_BY(mu_);
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  Thread thread_;  // last: it uses the rest
};

}  // namespace vigil

#endif  // VIGIL_TASKS_EXECUTOR_H_
