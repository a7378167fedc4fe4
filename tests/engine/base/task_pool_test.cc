#include "engine/base/task_pool.h"

#include <gtest/gtest.h>

#include <latch>

namespace vigil {
namespace {

TEST(TaskPool, TasksRunSideBySideAndOneTooManyIsRefused) {
  std::latch all_here(3);
  TaskPool pool("vigil-test", 2);
  std::latch may_end(1);
  const auto task = [&] {
    all_here.count_down();
    may_end.wait();
  };
  EXPECT_TRUE(pool.Run(task).ok());
  EXPECT_TRUE(pool.Run(task).ok());
  all_here.arrive_and_wait();
  EXPECT_TRUE(absl::IsResourceExhausted(pool.Run(task)));
  may_end.count_down();
  pool.Stop();
  EXPECT_TRUE(absl::IsCancelled(pool.Run(task)));
}

TEST(TaskPool, QueuedTasksRunWhenAThreadIsFree) {
  constexpr int kTasks = 100;
  std::latch may_end(1), ended(kTasks);
  TaskPool pool("vigil-test", 2, TaskPool::WhenBusy::kQueue);
  for (int i = 0; i < kTasks; ++i) {
    EXPECT_TRUE(pool.Run([&] {
                      may_end.wait();
                      ended.count_down();
                    })
                    .ok());
  }
  may_end.count_down();
  ended.wait();
}

}  // namespace
}  // namespace vigil
