#include "vigil/internal/tasks/exclusive_task.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace vigil {

absl::StatusOr<std::shared_ptr<BlockingTask>> ExclusiveTask::Start(
    const Limit& limit, Task task) {
  if (stopped_) return absl::CancelledError("the node is being destroyed");
  if (current_ != nullptr && current_->running()) {
    return absl::UnavailableError(absl::StrCat(
        "another ", what_, " is under way; retry when it has ended"));
  }
  current_ = BlockingTask::Begin(thread_, absl::StrCat("the ", what_), limit,
                                 std::move(task.work), std::move(task.undo));
  return current_;
}

absl::Status ExclusiveTask::Do(const Limit& limit, Task task) {
  absl::StatusOr<std::shared_ptr<BlockingTask>> started;
  {
    const MutexLock lock(mu_);
    started = Start(limit, std::move(task));
  }
  return started.ok() ? (*started)->Await() : started.status();
}

absl::StatusOr<std::shared_ptr<Cancellable>> ExclusiveTask::Begin(
    const Limit& limit, Task task, Done done) {
  const MutexLock lock(mu_);
  const auto started = Start(limit, std::move(task));
  if (!started.ok()) return started.status();
  auto waiter = Thread::Start(
      "vigil-await",
      [started = *started, done = std::move(done)] { done(started->Await()); });
  if (!waiter.ok()) {
    (*started)->Cancel();
    (*started)->Await().IgnoreError();  // gives it up, at once
    return waiter.status();
  }
  // This joins the previous thread, which ends soon: its task is over.
  waiter_ = *std::move(waiter);
  return *started;
}

void ExclusiveTask::Stop() {
  Thread waiter;
  std::shared_ptr<BlockingTask> current;
  {
    const MutexLock lock(mu_);
    stopped_ = true;
    current = current_;
    waiter = std::move(waiter_);
  }
  if (current != nullptr) current->Cancel();
  waiter.Join();
}

void ExclusiveTask::AwaitEnd() {
  std::shared_ptr<BlockingTask> last;
  {
    const MutexLock lock(mu_);
    last = current_;
  }
  if (last != nullptr) last->AwaitEnd();
}

}  // namespace vigil
