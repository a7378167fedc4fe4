// ExclusiveTask: admits the blocking tasks of one kind (blocking_task.h) one at a time, so
// that a disk that hangs does not collect threads.
//
// Thread-safety: thread-safe. Lifetime: a call that Stop() has ended touches it no more.
#ifndef VIGIL_INTERNAL_CONTROL_EXCLUSIVE_TASK_H_
#define VIGIL_INTERNAL_CONTROL_EXCLUSIVE_TASK_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "engine/base/limit.h"
#include "engine/base/mutex.h"
#include "vigil/internal/tasks/blocking_task.h"

namespace vigil {

class ExclusiveTask {
 public:
  // `thread` names the thread; `what` names the work in errors, as in "backup".
  ExclusiveTask(std::string thread, std::string what)
      : thread_(std::move(thread)), what_(std::move(what)) {}

  // Runs the work and waits for it. Errors: those of the work, and
  //   kUnavailable       another task is under way, perhaps one that was
  //                      given up and hangs in the disk
  //   kDeadlineExceeded  the task was given up; it is undone when the disk has
  //                      answered
  //   kCancelled         likewise, by the token of `limit` or by Stop()
  absl::Status Do(const Limit& limit, BlockingTask::Work work,
                  std::function<void()> undo = nullptr) {
    std::shared_ptr<BlockingTask> task;
    {
      const MutexLock lock(mu_);
      if (stopped_) return absl::CancelledError("the node is being destroyed");
      if (last_ != nullptr && last_->running()) {
        return absl::UnavailableError("another " + what_ +
                                      " is under way; retry when it has ended");
      }
      task = last_ = BlockingTask::Begin(thread_, "the " + what_, limit,
                                         std::move(work), std::move(undo));
    }
    return task->Await();
  }

  // Lets no task begin any more, and ends the wait for the present one with
  // kCancelled. Does not wait for the disk. Returns the last task, or null. Idempotent.
  std::shared_ptr<BlockingTask> Stop() {
    const MutexLock lock(mu_);
    stopped_ = true;
    if (last_ != nullptr) last_->Cancel();
    return last_;
  }
  // Also waits until the last task is over, or undone, for as long as that takes.
  void StopAndAwait() {
    if (const auto last = Stop()) last->AwaitEnd();
  }

 private:
  const std::string thread_;
  const std::string what_;
  Mutex mu_;
  std::shared_ptr<BlockingTask> last_ ABSL_GUARDED_BY(mu_);
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
};

}  // namespace vigil

#endif  // VIGIL_INTERNAL_CONTROL_EXCLUSIVE_TASK_H_
