#include "engine/concurrency/executor.h"

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <latch>
#include <vector>

#include "tests/support/fakes/no_new_threads.h"

namespace vigil {
namespace {

TEST(Executor, RunsTasksInOrderOnOneThread) {
  Executor executor;
  std::vector<int> order;
  std::promise<bool> on_its_thread;
  for (int i = 0; i < 100; ++i) {
    executor.Post([&order, i] { order.push_back(i); });
  }
  executor.Post([&] { on_its_thread.set_value(executor.IsCurrentThread()); });
  EXPECT_TRUE(on_its_thread.get_future().get());
  EXPECT_FALSE(executor.IsCurrentThread());
  for (int i = 0; i < 100; ++i) EXPECT_EQ(order[i], i);
}

TEST(Executor, DropsNothingHoweverSlowTheApplicationIs) {
  Executor executor;
  std::promise<void> release;
  executor.Post([&] { release.get_future().wait(); });
  constexpr size_t kTasks = 20'000;
  size_t ran = 0;
  for (size_t i = 0; i < kTasks; ++i) executor.Post([&ran] { ++ran; });
  EXPECT_GE(executor.waiting(), kTasks);
  std::promise<void> last;
  executor.Post([&] { last.set_value(); });
  release.set_value();
  last.get_future().wait();
  EXPECT_EQ(ran, kTasks);
}

TEST(Executor, RunsNothingBeforeItBegins) {
  Executor executor({.begun = false});
  std::atomic<bool> begun = false;
  std::promise<bool> ran;
  executor.Post([&] { ran.set_value(begun); });
  EXPECT_EQ(executor.waiting(), 1u);
  begun = true;
  executor.Begin();
  EXPECT_TRUE(ran.get_future().get());
}

TEST(Executor, ADelayedTaskBlocksNoOtherTask) {
  Executor executor;
  std::vector<int> order;
  std::promise<void> last;
  executor.PostAfter(absl::Hours(1), [&] { order.push_back(3); });
  executor.PostAfter(absl::Milliseconds(5), [&] {
    order.push_back(2);
    last.set_value();
  });
  executor.Post([&] { order.push_back(1); });
  last.get_future().wait();
  EXPECT_EQ(order, (std::vector{1, 2}));
}

TEST(Executor, StopIsIdempotentAndRunsNothingAfterwards) {
  Executor executor;
  executor.Stop();
  bool ran = false;
  executor.Post([&ran] { ran = true; });
  executor.Stop();
  EXPECT_FALSE(ran);
}

TEST(Executor, TasksRunSideBySideAndOneTooManyIsRefused) {
  std::latch all_here(3);
  Executor pool({.threads_max = 2, .queues = false});
  std::latch may_end(1);
  const auto task = [&] {
    all_here.count_down();
    may_end.wait();
  };
  EXPECT_TRUE(pool.TryPost(task).ok());
  EXPECT_TRUE(pool.TryPost(task).ok());
  all_here.arrive_and_wait();
  EXPECT_TRUE(absl::IsResourceExhausted(pool.TryPost(task)));
  may_end.count_down();
  pool.Stop();
  EXPECT_TRUE(absl::IsCancelled(pool.TryPost(task)));
}

TEST(Executor, QueuedTasksRunWhenAThreadIsFree) {
  constexpr int kTasks = 100;
  std::latch may_end(1), ended(kTasks);
  Executor pool({.threads_max = 2});
  for (int i = 0; i < kTasks; ++i) {
    EXPECT_TRUE(pool.TryPost([&] {
                      may_end.wait();
                      ended.count_down();
                    })
                    .ok());
  }
  may_end.count_down();
  ended.wait();
}

TEST(Executor, WithoutAThreadATaskIsRefusedOrWaitsForARetry) {
  std::promise<void> ran;
  Executor executor;
  {
    const NoNewThreads limit;
    EXPECT_TRUE(absl::IsResourceExhausted(executor.TryPost([] { FAIL(); })));
    executor.Post([&] { ran.set_value(); });
    EXPECT_FALSE(executor.Retry());
  }
  EXPECT_TRUE(executor.Retry());
  ran.get_future().wait();
}

}  // namespace
}  // namespace vigil
