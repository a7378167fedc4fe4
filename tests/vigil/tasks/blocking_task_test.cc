// Tests of work that hangs: callers stop waiting in time, and the work is undone when it ends.
#include "vigil/internal/tasks/blocking_task.h"

#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <stop_token>
#include <thread>

#include "vigil/internal/tasks/callback_gate.h"

namespace vigil {
namespace {

// Work that cannot be interrupted, and that the test ends.
struct Disk {
  std::promise<void> answer;
  std::promise<void> entered;
  std::atomic<int> undone{0};

  std::shared_ptr<BlockingTask> Begin(const Limit& limit, absl::Status result) {
    return BlockingTask::Begin(
        "vigil-backup", "the work", limit,
        [this, result](const Limit&) {
          entered.set_value();
          answer.get_future().wait();
          return result;
        },
        [this] { ++undone; });
  }
};

TEST(BlockingTask, ReturnsTheResultOfTheWork) {
  for (const absl::Status& result : {absl::OkStatus(), absl::InternalError("broken")}) {
    Disk disk;
    disk.answer.set_value();
    const auto task = disk.Begin({}, result);
    EXPECT_EQ(task->Await(), result);
    task->AwaitEnd();
    EXPECT_EQ(disk.undone, 0);
  }
}

TEST(BlockingTask, TheCallerReturnsAtTheDeadlineAndTheResultIsUndone) {
  Disk disk;
  const auto task = disk.Begin(Limit::In(absl::Milliseconds(1)), absl::OkStatus());
  EXPECT_TRUE(absl::IsDeadlineExceeded(task->Await()));
  EXPECT_TRUE(task->running());
  disk.answer.set_value();
  task->AwaitEnd();
  EXPECT_FALSE(task->running());
  EXPECT_EQ(disk.undone, 1);
}

TEST(BlockingTask, FailedWorkIsNotUndone) {
  Disk disk;
  const auto task = disk.Begin(Limit::In(absl::ZeroDuration()), absl::InternalError("broken"));
  EXPECT_TRUE(absl::IsDeadlineExceeded(task->Await()));
  disk.answer.set_value();
  task->AwaitEnd();
  EXPECT_EQ(disk.undone, 0);
}

TEST(BlockingTask, IsCancelledByItsHandleAndByTheCallersToken) {
  for (const bool by_token : {false, true}) {
    Disk disk;
    std::stop_source stop;
    const auto task = disk.Begin({.stop = stop.get_token()}, absl::OkStatus());
    std::thread other([&] {
      disk.entered.get_future().wait();
      if (by_token) {
        stop.request_stop();
      } else {
        task->Cancel();
      }
    });
    EXPECT_TRUE(absl::IsCancelled(task->Await()));
    other.join();
    disk.answer.set_value();
    task->AwaitEnd();
    EXPECT_EQ(disk.undone, 1);
  }
}

TEST(BlockingTask, TheWorkLearnsThatNobodyWaits) {
  std::promise<void> entered;
  const auto task = BlockingTask::Begin("vigil-backup", "the work", {}, [&](const Limit& limit) {
    entered.set_value();
    while (limit.Check().ok()) std::this_thread::yield();
    return limit.Check();
  });
  entered.get_future().wait();
  task->Cancel();
  EXPECT_TRUE(absl::IsCancelled(task->Await()));
  task->AwaitEnd();
}

TEST(CallbackGate, ClosesBehindTheCallThatRuns) {
  const auto gate = std::make_shared<CallbackGate>();
  std::promise<void> entered;
  std::promise<void> release;
  std::atomic<int> calls{0};
  const std::function<void(int)> call =
      CallbackGate::Guard(gate, std::function<void(int)>([&](int by) {
                            entered.set_value();
                            release.get_future().wait();
                            calls += by;
                          }));
  std::thread caller([&] { call(2); });
  entered.get_future().wait();
  std::thread closer([&] {
    gate->Close();
    EXPECT_EQ(calls, 2);
  });
  release.set_value();
  closer.join();
  caller.join();
  call(3);
  EXPECT_EQ(calls, 2);
  EXPECT_FALSE(CallbackGate::Guard(gate, std::function<void()>()));
}

TEST(CallbackGate, MayBeClosedFromBehindAnInnerGate) {
  CallbackGate outer;
  CallbackGate inner;
  outer.Pass([&] { inner.Pass([&] { outer.Close(); }); });
  outer.Pass([] { ADD_FAILURE(); });
  EXPECT_FALSE(outer.IsInside());
}

}  // namespace
}  // namespace vigil
