#include "vigil/internal/tasks/blocking_task.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "engine/base/out_of_memory.h"
#include "engine/concurrency/thread.h"

namespace vigil {

std::shared_ptr<BlockingTask> BlockingTask::Begin(const std::string& thread, std::string what,
                                                  Limit limit, Work work,
                                                  std::function<void()> undo) {
  auto task = std::make_shared<BlockingTask>(std::move(what), limit);
  auto started =
      Thread::Start(thread, [task, work = std::move(work), undo = std::move(undo)]() mutable {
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
  if (result_.Await(limit_) || !result_.Set(std::nullopt)) return *result_.Get();
  const bool cancelled = limit_.stop.stop_requested();
  return absl::Status(
      cancelled ? absl::StatusCode::kCancelled : absl::StatusCode::kDeadlineExceeded,
      absl::StrCat(what_, cancelled ? " was cancelled" : " was not done in time",
                   "; it ends, and is undone, as soon as the disk answers"));
}

bool BlockingTask::running() {
  const bool delivered = result_.ready() && result_.Get().has_value();
  return !delivered && !ended_.ready();
}

void BlockingTask::Run(Work work, std::function<void()> undo) {
  const absl::Status result = CatchOutOfMemory([&] { return work(limit_); });
  if (!result_.Set(result) && result.ok() && undo) undo();
  work = nullptr;
  undo = nullptr;
  ended_.Set({});
}

}  // namespace vigil
