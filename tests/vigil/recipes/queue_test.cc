#include "vigil/recipes/queue.h"

#include <gtest/gtest.h>

#include <future>
#include <set>
#include <string>
#include <thread>

#include "vigil/operation.h"
#include "vigil/testing.h"
#include "vigil/types/stream.h"

namespace vigil {
namespace {

constexpr absl::Duration kForever = absl::InfiniteDuration();
constexpr absl::Duration kSoon = absl::Milliseconds(20);
const QueueOptions kPatient{.lease = absl::Hours(10),
                            .timeout = absl::Minutes(1)};

class Queues : public ::testing::Test {
 protected:
  Queue Open(const QueueOptions& options = kPatient) {
    return Queue::Open(*node_, "q", options).value();
  }
  std::unique_ptr<Node> node_ = Node::Open({}).value();
};

TEST_F(Queues, DeliverInOrderAndDelayedJobsWhenDue) {
  const Queue queue = Open();
  ASSERT_EQ(queue.Push("later", absl::Hours(1)), absl::OkStatus());
  for (const char* data : {"a", ""}) ASSERT_TRUE(queue.Push(data).ok());
  const Queue::Job job = queue.Pop().value();
  EXPECT_TRUE(absl::IsInvalidArgument(queue.Push("never", kForever)));
  EXPECT_TRUE(absl::IsInvalidArgument(queue.Retry(job, kForever)));
  EXPECT_EQ(job.data, "a");
  EXPECT_EQ(queue.Count().value(), (Queue::Counts{1, 1, 1}));
  EXPECT_EQ(queue.Extend(job), absl::OkStatus());
  EXPECT_EQ(queue.Done(job), absl::OkStatus());
  EXPECT_EQ(queue.Pop().value().data, "");

  auto waiter =
      std::async(std::launch::async, [&] { return queue.Pop(kForever); });
  EXPECT_TRUE(absl::IsNotFound(queue.Pop(kSoon).status()));
  ASSERT_TRUE(queue.Push("soon", kSoon).ok());
  EXPECT_EQ(waiter.get().value().data, "soon");
}

TEST_F(Queues, JobOfASilentWorkerComesBackAndThenIsADeadLetter) {
  const Queue queue = Open({.lease = kSoon, .attempts_max = 2});
  ASSERT_TRUE(queue.Push("a").ok());
  const Queue::Job first = queue.Pop().value();
  const Queue::Job second = queue.Pop(kForever).value();
  EXPECT_EQ(second.attempt, 2);
  EXPECT_TRUE(absl::IsNotFound(queue.Done(first)));
  EXPECT_TRUE(absl::IsNotFound(queue.Retry(first)));
  EXPECT_TRUE(absl::IsNotFound(queue.Extend(first)));
  EXPECT_EQ(queue.Retry(second), absl::OkStatus());
  EXPECT_EQ(queue.Count().value(), Queue::Counts{});
  EXPECT_EQ(queue.DeadLetters().Pop().value().data, "a");
}

TEST_F(Queues, WorkerThatDiesWithinDoneHoldsUpNothing) {
  const Queue queue = Open();
  for (const char* data : {"a", "b"}) ASSERT_TRUE(queue.Push(data).ok());
  ASSERT_TRUE(node_->Stream({"queue:ready:q", kProtectedDatabase})
                  .Remove({queue.Pop().value().id})
                  .ok());
  ASSERT_TRUE(queue.Pop().ok());
  EXPECT_EQ(Open({.lease = kSoon}).Pop(kForever).value().data, "b");
}

TEST_F(Queues, RefuseAJobOfAnotherQueue) {
  const Queue queue = Open();
  ASSERT_TRUE(queue.Push("a").ok());
  EXPECT_TRUE(
      absl::IsInvalidArgument(queue.DeadLetters().Done(queue.Pop().value())));
}

TEST_F(Queues, WaitEndsWithItsTokenOrWithTheNode) {
  const Queue queue = Open();
  std::jthread worker([&](const std::stop_token& stop) {
    EXPECT_TRUE(absl::IsCancelled(queue.Pop(kForever, stop).status()));
  });
  auto waiter =
      std::async(std::launch::async, [&] { return queue.Pop(kForever); });
  EXPECT_TRUE(absl::IsNotFound(queue.Pop(kSoon).status()));
  worker.request_stop();
  worker.join();
  EXPECT_EQ(node_->Close(), absl::OkStatus());
  EXPECT_EQ(waiter.get().status().code(), absl::StatusCode::kCancelled);
}

TEST_F(Queues, RefuseWhatCouldLoseJobs) {
  EXPECT_TRUE(absl::IsInvalidArgument(
      Open().Push(std::string(Queue::kJobBytesMax + 1, 'x'))));
}

TEST(QueuesInAGroup, ReplicasAndClientsMoveTheLargestJob) {
  const auto no_failover = [](Options& o) {
    o.sentinel.down_after = o.sentinel.failover_timeout = absl::Seconds(20);
  };
  testing::Group group(3, {.configure = no_failover});
  const std::string data(Queue::kJobBytesMax, 'x');
  Store* const stores[] = {&group[group.replicas()[0]], &group.Connect()};
  for (Store* const store : stores) {
    const Queue queue = Queue::Open(*store, "q", kPatient).value();
    ASSERT_EQ(queue.Push(data, kSoon), absl::OkStatus());
    ASSERT_EQ(queue.Retry(queue.Pop(kForever).value(), kSoon),
              absl::OkStatus());
    const Queue::Job job = queue.Pop(kForever).value();
    EXPECT_TRUE(job.data == data);
    EXPECT_EQ(job.attempt, 2);
    EXPECT_EQ(queue.Done(job), absl::OkStatus());
  }
}

TEST(QueuesInAGroup, NoJobIsLostWithTheMasterAndItsWorker) {
  testing::Group group(3);
  const QueueOptions options{
      .lease = kSoon, .attempts_max = 1000, .timeout = kPatient.timeout};
  const Queue queue = Queue::Open(group.Connect(), "q", options).value();
  std::set<std::string> open = {"a", "b", "c"};
  for (const std::string& data : open)
    ASSERT_EQ(queue.Push(data), absl::OkStatus());
  ASSERT_TRUE(
      Queue::Open(group[group.master()], "q", options)->Pop(kForever).ok());
  group.Kill(group.master());
  while (!open.empty()) {
    const Queue::Job job = queue.Pop(kForever).value();
    open.erase(job.data);
    queue.Done(job).IgnoreError();
  }
}

}  // namespace
}  // namespace vigil
