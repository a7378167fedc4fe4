#include "vigil/redis/session/ack_batch.h"

#include <gtest/gtest.h>

#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "engine/concurrency/mutex.h"
#include "tests/vigil/redis/test_client.h"

namespace vigil::redis {
namespace {

// The test's thread is the loop.
class AckBatchTest : public RedisTest {
 protected:
  AckBatchTest() {
    Configure([](auto& options) { options.write_timeout = absl::Hours(1); });
    batch_.emplace(service_, [this](std::function<void()> task) {
      const MutexLock lock(mutex_);
      tasks_.push_back(std::move(task));
      posted_.NotifyAll();
    });
  }

  void Add(char name, const OutputBuffer::Write& write) {
    batch_->Add(write, [this, name](const absl::Status& status) {
      answers_ += {name, status.ok() ? '+' : '-'};
    });
  }
  // Waits for one task, and returns the answers that it gives.
  std::string RunTask() {
    std::function<void()> task;
    {
      const MutexLock lock(mutex_);
      while (tasks_.empty()) posted_.Wait(mutex_);
      task = std::move(tasks_.front());
      tasks_.pop_front();
    }
    task();
    return std::exchange(answers_, {});
  }

  const Receipt written_ = node_->FlushAll().value();
  const Receipt unwritten_{{written_.epoch, written_.leader, written_.index + 1000}, Ack::kMemory};
  std::string answers_;
  Mutex mutex_;
  CondVar posted_;
  std::deque<std::function<void()>> tasks_ ABSL_GUARDED_BY(mutex_);
  std::optional<AckBatch> batch_;
};

TEST_F(AckBatchTest, WritesOfOneTurnAndOneAckAreAnsweredTogether) {
  Add('a', {written_, Ack::kMemory});
  Add('b', {written_, Ack::kQuorum});
  Add('c', {written_, Ack::kMemory});
  Add('d', {written_, Ack::kQuorum});
  EXPECT_EQ(RunTask(), "a+c+");
  EXPECT_EQ(RunTask(), "b+d+");
}

TEST_F(AckBatchTest, AWaitAddedByACallbackIsAnsweredInTheNextTurn) {
  batch_->Add({written_, Ack::kMemory}, [this](const absl::Status&) {
    Add('a', {written_, Ack::kMemory});
  });
  EXPECT_EQ(RunTask(), "");
  EXPECT_EQ(RunTask(), "a+");
}

TEST_F(AckBatchTest, TheWaitIsForTheHighestIndexButAPopHasItsOwn) {
  Add('a', {written_, Ack::kQuorum});
  Add('b', {unwritten_, Ack::kQuorum});
  Add('c', {written_, Ack::kQuorum});
  Add('d', {written_, Ack::kQuorum, OutputBuffer::IfMissed::kKeepWaiting});
  EXPECT_EQ(RunTask(), "");
  EXPECT_EQ(RunTask(), "d+");
  ASSERT_TRUE(node_->Close().ok());
  EXPECT_EQ(RunTask(), "a-b-c-");
}

TEST_F(AckBatchTest, AWriteSaysNothingAboutAnotherEpoch) {
  Add('a', {{{written_.epoch + 1, written_.leader, 1}, Ack::kMemory}, Ack::kQuorum});
  Add('b', {written_, Ack::kQuorum});
  EXPECT_EQ(RunTask(), "");
  const std::string first = RunTask();
  EXPECT_EQ(RunTask(), first == "a-" ? "b+" : "a-");
}

TEST_F(AckBatchTest, AWaitThatOutlivesTheBatchPostsNothing) {
  Add('a', {unwritten_, Ack::kQuorum});
  EXPECT_EQ(RunTask(), "");
  batch_.reset();
  ASSERT_TRUE(node_->Close().ok());
  const MutexLock lock(mutex_);
  EXPECT_TRUE(tasks_.empty());
}

}  // namespace
}  // namespace vigil::redis
