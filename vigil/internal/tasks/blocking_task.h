// BlockingTask: runs work that may hang, usually in disk I/O, on a separate thread, so that the
// caller can stop waiting at a deadline or on cancellation.
//
//   Begin ─▶ work ──ended──────────────▶ Await: its result
//              │
//              └─ limit, cancelled ────▶ Await: kDeadlineExceeded, kCancelled
//                   └─ the work continues until it notices the limit, and its result is undone
//
// A thread that is blocked on an unresponsive disk cannot be interrupted. The caller therefore
// returns, and the thread remains until the disk responds or the process ends.
//
// Thread-safety: thread-safe.
// Lifetime: the thread keeps the task alive, and destroys `work` and `undo` before AwaitEnd()
// returns.
// Invariant: work that succeeds after Await() has given it up is undone.
#ifndef VIGIL_INTERNAL_TASKS_BLOCKING_TASK_H_
#define VIGIL_INTERNAL_TASKS_BLOCKING_TASK_H_

#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "engine/concurrency/limit.h"
#include "engine/concurrency/mutex.h"
#include "vigil/internal/tasks/one_shot.h"

namespace vigil {

class BlockingTask {
 public:
  using Work = std::function<absl::Status(const Limit& limit)>;

  // Starts `work` on a new thread named `thread`. `what` names the work in errors, for example "the
  // backup". `undo` may be empty. If the thread cannot be started, the result is
  // kResourceExhausted.
  static std::shared_ptr<BlockingTask> Begin(const std::string& thread, std::string what,
                                             Limit limit, Work work,
                                             std::function<void()> undo = nullptr);
  BlockingTask(std::string what, const Limit& limit);

  // Returns the result, or kDeadlineExceeded or kCancelled if the limit comes first. Call it only
  // once.
  absl::Status Await();
  void Cancel() { stop_.request_stop(); }

  // Returns true while the work is running or is being undone.
  bool running();
  // Waits until the thread has finished, including any undo, or until `deadline`.
  void AwaitEnd(MonoTime deadline = MonoTime::InfiniteFuture()) {
    ended_.Await({.deadline = deadline, .stop = {}});
  }

 private:
  void Run(Work work, std::function<void()> undo);

  const std::string what_;
  std::stop_source stop_;
  const Limit limit_;
  // The work and Await() race to set this value. Await() sets nullopt when it gives up.
  OneShot<std::optional<absl::Status>> result_;
  OneShot<std::monostate> ended_;
  // Cancels the task when the caller's token is cancelled. Declared last, because it uses stop_.
  const std::stop_callback<std::function<void()>> linked_;
};

// ExclusiveTask: runs at most one BlockingTask of a kind at a time, so that threads do not pile up
// on a hung disk.
//
// Thread-safety: thread-safe.
// Lifetime: a call of Do() that Stop() has cancelled does not access this object again.
class ExclusiveTask {
 public:
  // `thread` names the thread; `what` names the work in errors, as in "backup".
  ExclusiveTask(std::string thread, std::string what)
      : thread_(std::move(thread)), what_(std::move(what)) {}

  // Runs the work and waits for it. Returns the status of the work, or:
  //   kUnavailable       Another task is in progress. That may be an abandoned task
  //                      that is blocked on the disk.
  //   kDeadlineExceeded  The task was abandoned. It is undone once the disk responds.
  //   kCancelled         The token of `limit` or Stop() cancelled the task. It is also undone.
  absl::Status Do(const Limit& limit, BlockingTask::Work work,
                  std::function<void()> undo = nullptr) {
    std::shared_ptr<BlockingTask> task;
    {
      const MutexLock lock(mu_);
      if (stopped_) return absl::CancelledError("the node is being destroyed");
      if (last_ != nullptr && last_->running()) {
        return absl::UnavailableError("another " + what_ +
                                      " is in progress; retry when it has ended");
      }
      task = last_ =
          BlockingTask::Begin(thread_, "the " + what_, limit, std::move(work), std::move(undo));
    }
    return task->Await();
  }

  // Refuses new tasks, and ends the wait for the current task with kCancelled. Does not wait for
  // the disk. Returns the last task, or null. Idempotent.
  std::shared_ptr<BlockingTask> Stop() {
    const MutexLock lock(mu_);
    stopped_ = true;
    if (last_ != nullptr) last_->Cancel();
    return last_;
  }
  // Calls Stop(), and then waits without a time limit until the last task has finished or is
  // undone.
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

#endif  // VIGIL_INTERNAL_TASKS_BLOCKING_TASK_H_
