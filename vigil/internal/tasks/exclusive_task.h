// ExclusiveTask: runs blocking tasks of one kind (blocking_task.h), one at a time. The
// caller waits for the result, or gets it in a callback.
//
//   Do (this thread) ────┐               ┌─ the task's thread: works
//   Begin ─ vigil-await ─┴─▶ until ──────┘
//                            the limit
//
// Thread-safety: thread-safe. `done` runs on a thread of its own, under no
// lock.
#ifndef VIGIL_INTERNAL_TASKS_EXCLUSIVE_TASK_H_
#define VIGIL_INTERNAL_TASKS_EXCLUSIVE_TASK_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "engine/base/limit.h"
#include "engine/base/mutex.h"
#include "engine/base/thread.h"
#include "vigil/internal/tasks/blocking_task.h"

namespace vigil {

class ExclusiveTask {
 public:
  using Done = std::function<void(const absl::Status&)>;
  struct Task {
    BlockingTask::Work work;
    std::function<void()> undo = nullptr;
  };

  // `thread` names the thread; `what` names the work in errors, as in "backup".
  ExclusiveTask(std::string thread, std::string what)
      : thread_(std::move(thread)), what_(std::move(what)) {}
  ~ExclusiveTask() { Stop(); }

  // Runs the task and waits for it. Errors: those of the task, and
  //   kUnavailable       another task is under way, perhaps one that was
  //                      given up and hangs in the disk
  //   kDeadlineExceeded  the task was given up; it is undone when the disk has
  //                      answered
  //   kCancelled         likewise, by the token of `limit` or by Stop()
  absl::Status Do(const Limit& limit, Task task);
  // Like Do(), but passes the result to `done`. Returns a handle to cancel the
  // task; `done` is then called exactly once, and must not call this object.
  // Or returns kUnavailable, kCancelled or kResourceExhausted (no thread), and
  // does not call `done`.
  absl::StatusOr<std::shared_ptr<Cancellable>> Begin(const Limit& limit,
                                                     Task task, Done done);

  // Lets no task begin any more, and ends the wait for the present one with
  // kCancelled. `done` has returned when this returns. Does not wait for the
  // disk. Idempotent.
  void Stop();
  // Waits until the last task is over, or undone, for as long as that takes.
  void AwaitEnd();

 private:
  absl::StatusOr<std::shared_ptr<BlockingTask>> Start(const Limit& limit,
                                                      Task task)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  const std::string thread_;
  const std::string what_;
  Mutex mu_;
  std::shared_ptr<BlockingTask> current_
      ABSL_GUARDED_BY(mu_);  // or the last one
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  Thread waiter_ ABSL_GUARDED_BY(mu_);
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_TASKS_EXCLUSIVE_TASK_H_
