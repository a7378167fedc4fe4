// BlockingTask: runs work that may hang, mostly in the disk, on a thread of its own, so that
// the caller waits no longer than a limit.
//
//   Begin ─▶ work ──ended──────────────▶ Await: its result
//              │
//              └─ limit, cancelled ────▶ Await: kDeadlineExceeded, kCancelled
//                   └─ the work goes on until it sees the limit, and its result is undone
//
// A thread that is blocked on a disk that does not answer cannot be
// interrupted. So the caller leaves, and the thread stays until the disk
// answers or the process ends.
//
// Thread-safety: thread-safe.
// Lifetime: the thread keeps the task alive, and destroys `work` and `undo`
// before AwaitEnd() returns.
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

  // `what` names the work in errors, as in "the backup". `undo` may be empty.
  // If there is no thread for it, its result is kResourceExhausted.
  static std::shared_ptr<BlockingTask> Begin(const std::string& thread, std::string what,
                                             Limit limit, Work work,
                                             std::function<void()> undo = nullptr);
  BlockingTask(std::string what, const Limit& limit);

  // Returns the result, or kDeadlineExceeded or kCancelled if the limit comes
  // first. Call it only once.
  absl::Status Await();
  void Cancel() { stop_.request_stop(); }

  // Whether the work is not done yet, or not undone yet.
  bool running();
  // Waits until the thread has done everything.
  void AwaitEnd(MonoTime deadline = MonoTime::InfiniteFuture()) {
    ended_.Await({.deadline = deadline, .stop = {}});
  }

 private:
  void Run(Work work, std::function<void()> undo);

  const std::string what_;
  std::stop_source stop_;
  const Limit limit_;
  // The work and Await() race for it. Nullopt: Await() has given up.
  OneShot<std::optional<absl::Status>> result_;
  OneShot<std::monostate> ended_;
  // Cancels the task when the caller's token is cancelled. Last: it uses
  // stop_.
  const std::stop_callback<std::function<void()>> linked_;
};

// ExclusiveTask: admits the blocking tasks of one kind  one at a time, so
// that a disk that hangs does not collect threads.
//
// Thread-safety: thread-safe. Lifetime: a call that Stop() has ended touches it no more.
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
      task = last_ =
          BlockingTask::Begin(thread_, "the " + what_, limit, std::move(work), std::move(undo));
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

#endif  // VIGIL_INTERNAL_TASKS_BLOCKING_TASK_H_
