#include "vigil/internal/tasks/blocking_task.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/thread.h"

namespace vigil {

std::shared_ptr<BlockingTask> BlockingTask::Begin(const std::string& thread,
                                                  std::string what, Limit limit,
                                                  Work work,
                                                  std::function<void()> undo) {
  auto task = std::make_shared<BlockingTask>(std::move(what), limit);
  auto started = Thread::Start(
      thread, [task, work = std::move(work), undo = std::move(undo)]() mutable {
        task->Run(std::exchange(work, nullptr), std::exchange(undo, nullptr));
      });
  if (started.ok()) {
    started->Detach();
  } else {
    task->Run([&](const Limit&) { return started.status(); }, nullptr);
  }
  return task;
}

BlockingTask::BlockingTask(std::string what, const Limit& limit)
    : what_(std::move(what)),
      limit_{.deadline = limit.deadline, .stop = stop_.get_token()},
      linked_(limit.stop, [this] { stop_.request_stop(); }) {}

absl::Status BlockingTask::Await() {
  const std::stop_callback wake(limit_.stop, [this] {
    const MutexLock lock(mu_);
    changed_.NotifyAll();
  });
  MutexLock lock(mu_);
  while (!result_.has_value()) {
    if (limit_.stop.stop_requested() ||
        !changed_.WaitUntil(mu_, limit_.deadline)) {
      if (result_.has_value()) break;
      given_up_ = true;
      return GivenUp();
    }
  }
  return *result_;
}

absl::Status BlockingTask::GivenUp() const {
  const bool cancelled = limit_.stop.stop_requested();
  return absl::Status(
      cancelled ? absl::StatusCode::kCancelled
                : absl::StatusCode::kDeadlineExceeded,
      absl::StrCat(what_,
                   cancelled ? " was cancelled" : " was not done in time",
                   "; it ends, and is undone, as soon as the disk answers"));
}

bool BlockingTask::running() const {
  const MutexLock lock(mu_);
  return !result_.has_value() && !ended_;
}

void BlockingTask::AwaitEnd(MonoTime deadline) {
  MutexLock lock(mu_);
  while (!ended_ && changed_.WaitUntil(mu_, deadline)) continue;
}

void BlockingTask::Run(Work work, std::function<void()> undo) {
  const absl::Status result = work(limit_);
  if (!Finish(result) && result.ok() && undo) undo();
  work = nullptr;
  undo = nullptr;
  const MutexLock lock(mu_);
  ended_ = true;
  changed_.NotifyAll();
}

// Stores the result. Returns false if the caller has given up.
bool BlockingTask::Finish(const absl::Status& result) {
  const MutexLock lock(mu_);
  if (given_up_) return false;
  result_ = result;
  changed_.NotifyAll();
  return true;
}

}  // namespace vigil
