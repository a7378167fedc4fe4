#include "engine/stats/task_registry.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <memory>
#include <utility>
#include <vector>

#include "tests/support/fakes/manual_clock.h"

namespace vigil::engine {
namespace {

using testing::SizeIs;

class TaskRegistryTest : public testing::Test {
 protected:
  ManualClock clock_;
  std::vector<TaskStatus> reported_;
  TaskRegistry registry_{clock_, [this](const TaskStatus& task) { reported_.push_back(task); }};
};

TEST_F(TaskRegistryTest, ListsRunningTasks) {
  TaskRegistry::Task load(registry_, "load", 100, 5000);
  load.Add(10, 700);
  load.AddTotal(20);
  clock_.Advance(absl::Seconds(2));
  {
    const TaskRegistry::Task other(registry_, "backup", 0, 0);
    EXPECT_THAT(registry_.list(), SizeIs(2));
  }
  ASSERT_THAT(registry_.list(), SizeIs(1));
  const TaskStatus task = registry_.list()[0];
  EXPECT_EQ(task.what, "load");
  EXPECT_EQ(task.keys, 10u);
  EXPECT_EQ(task.bytes, 700u);
  EXPECT_EQ(task.total, 120u);
  EXPECT_EQ(task.total_bytes, 5000u);
  EXPECT_EQ(task.keys_per_second, 5);
  EXPECT_EQ(task.bytes_per_second, 350);
  EXPECT_EQ(task.eta, absl::Seconds(22));
}

TEST_F(TaskRegistryTest, ManyKeysAreReportedTenTimesASecondAndAtTheEnd) {
  {
    TaskRegistry::Task task(registry_, "load", 0, 0);
    for (int i = 0; i < 10'000; ++i) {
      task.Add(1, 10);
      clock_.Advance(absl::Microseconds(100));
    }
  }
  EXPECT_GE(reported_.size(), 9u);
  EXPECT_LE(reported_.size(), 11u);
  EXPECT_EQ(reported_.back().keys, 10'000u);
}

// Copying files counts no keys, and a full sync of large values only a few.
TEST_F(TaskRegistryTest, ProgressInBytesAloneIsReportedPeriodically) {
  {
    TaskRegistry::Task task(registry_, "backup", 0, 0);
    for (int i = 0; i < 100; ++i) {
      task.Add(0, 1 << 20);
      clock_.Advance(absl::Milliseconds(10));
    }
  }
  EXPECT_GE(reported_.size(), 9u);
  EXPECT_LE(reported_.size(), 11u);
}

TEST_F(TaskRegistryTest, KeyProgressInFilesIsProportionalToByteProgress) {
  TaskRegistry::Task task(registry_, "verify", 50, 1000);
  for (const auto& [bytes, keys] :
       {std::pair(0, 0), {20, 1}, {480, 25}, {499, 49}, {1, 50}, {10, 50}}) {
    task.AddFileBytes(static_cast<uint64_t>(bytes));
    EXPECT_EQ(registry_.list()[0].keys, static_cast<uint64_t>(keys));
  }
}

}  // namespace
}  // namespace vigil::engine
