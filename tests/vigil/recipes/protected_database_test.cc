#include <gtest/gtest.h>

#include <future>
#include <string>
#include <vector>

#include "vigil/operation.h"
#include "vigil/recipes/lock.h"
#include "vigil/recipes/queue.h"
#include "vigil/recipes/rate_limiter.h"
#include "vigil/testing.h"

namespace vigil {
namespace {

TEST(ProtectedDatabase, KeepsLocksJobsAndCountersInACache) {
  const auto cache = [](Options& o) {
    o.max_memory = 2 << 20;
    o.eviction = Eviction::kS3Fifo;
    o.sentinel.down_after = o.sentinel.failover_timeout = absl::Seconds(20);
  };
  testing::Group group(2, {.configure = cache});
  Node& master = group[group.master()];
  Node& replica = group[group.replicas()[0]];
  const absl::Duration day = absl::Hours(24);
  LockGuard lock = Lock(replica, "x", {.ttl = day}).TryAcquire().value();
  const Queue queue(replica, "q");
  const RateLimiter limiter(replica, "", {.window = day});
  ASSERT_EQ(queue.Push("job").status(), absl::OkStatus());
  ASSERT_TRUE(limiter.Take("ann").value().allowed);

  for (int i = 0; i < 2000; ++i)
    ASSERT_TRUE(master.Set(std::to_string(i), std::string(5000, 'v')).ok());
  ASSERT_TRUE(master.SwapDatabases(0, 1).ok());
  ASSERT_TRUE(master.FlushAll().ok());
  const WriteOptions there{.database = kProtectedDatabase};
  for (const absl::Status& refused :
       {master.FlushDatabase(there).status(), master.SwapDatabases(0, there.database).status(),
        master.SwapDatabases(there.database, 0).status(),
        master.DeletePrefix("lock:", there).status()})
    EXPECT_TRUE(absl::IsInvalidArgument(refused)) << refused;

  EXPECT_TRUE(absl::IsAborted(Lock(master, "x").TryAcquire().status()));
  EXPECT_EQ(lock.Release(), absl::OkStatus());
  EXPECT_EQ(queue.Pop().value().data, "job");
  EXPECT_FALSE(limiter.Take("ann").value().allowed);
}

TEST(ProtectedDatabase, WhenItFillsTheStoreAllButPushesWork) {
  const auto node = Node::Open({.max_memory = 2 << 20, .eviction = Eviction::kS3Fifo}).value();
  const Queue queue(*node, "q", {.lease = absl::Hours(1), .max_attempts = 1});
  LockGuard lock = Lock(*node, "x").TryAcquire().value();
  uint64_t pushed = 0;
  while (queue.Push(std::string(1000, 'j')).ok()) ++pushed;
  for (int i = 0;
       node->Set(std::to_string(i), std::string(100, 'v'), {.database = kProtectedDatabase}).ok();)
    ++i;
  for (uint64_t i = 0; i < pushed; ++i)
    ASSERT_EQ(queue.Retry(queue.Pop().value(), {}, "failed"), absl::OkStatus());
  EXPECT_EQ(queue.RedriveAll().value(), pushed);
  EXPECT_EQ(queue.Done(queue.Pop().value()), absl::OkStatus());
  for (uint64_t i = 1; i < pushed; ++i) ASSERT_TRUE(queue.Retry(queue.Pop().value()).ok());
  EXPECT_EQ(lock.Release(), absl::OkStatus());
  EXPECT_EQ(queue.ClearDeadLetters().value(), pushed - 1);
}

class FullQueues : public ::testing::Test {
 protected:
  static constexpr size_t kMaxMemory = 2 << 20;

  // Pushes to many queues, which lie in different shards, until they are full.
  size_t Fill(size_t job_bytes) {
    for (size_t pushed = 0;; ++pushed) {
      const absl::Status push = QueueOf(pushed).Push(std::string(job_bytes, 'j')).status();
      if (push.ok()) continue;
      EXPECT_EQ(ReasonOf(push), Reason::kOutOfMemory) << push;
      return pushed;
    }
  }
  Queue QueueOf(size_t job) {
    return Queue(*node_, std::to_string(job % 20), {.lease = absl::Hours(1), .max_attempts = 1});
  }
  size_t grown_bytes() const { return node_->status().memory.used_bytes - empty_bytes_; }

  const std::unique_ptr<Node> node_ = Node::Open({.max_memory = kMaxMemory}).value();
  const size_t empty_bytes_ = node_->status().memory.used_bytes;
};

TEST_F(FullQueues, LeaveHalfOfTheMemoryAndTakeJobsAgainRightAfterAClear) {
  for (const size_t bytes : {10, 600, 2000, 50'000}) {
    Fill(bytes);
    EXPECT_LE(grown_bytes(), kMaxMemory / 2) << bytes;
    EXPECT_GT(grown_bytes(), kMaxMemory / 3) << bytes;
    for (size_t i = 0; i < 20; ++i) ASSERT_EQ(QueueOf(i).Clear(), absl::OkStatus());
  }
}

TEST_F(FullQueues, RefuseAPushInABatchOrATransactionButNoOtherWrite) {
  Fill(2000);
  const Queue queue = QueueOf(0);
  const std::string job(5000, 'j');
  EXPECT_EQ(ReasonOf(queue.PushMany({job, job})), Reason::kOutOfMemory);
  const auto body = [&](Transaction& t) { return queue.In(t).Push(job).status(); };
  EXPECT_EQ(ReasonOf(node_->Update({queue.key()}, body).status()), Reason::kOutOfMemory);
  EXPECT_TRUE(node_->Set("session", std::string(kMaxMemory / 3, 's')).ok());
}

TEST_F(FullQueues, LetAWorkerPushTheNextJobWhileItFinishesItsOwn) {
  const size_t pushed = Fill(2000);
  const Queue next(*node_, "next");
  for (size_t i = 0; i < pushed; ++i) {
    const Queue queue = QueueOf(i);
    const Job job = queue.Pop().value();
    const auto body = [&](Transaction& t) {
      if (auto push = next.In(t).Push(job.data + std::string(100, '+')); !push.ok())
        return push.status();
      return queue.In(t).Done(job);
    };
    ASSERT_EQ(node_->Update({queue.key(), next.key()}, body).status(), absl::OkStatus());
  }
}

TEST_F(FullQueues, DoNotGrowByTheErrorsOfTheirJobs) {
  const size_t pushed = Fill(200);
  const std::string error(1000, 'e');
  for (size_t i = 0; i < pushed; ++i)
    ASSERT_EQ(QueueOf(i).Retry(QueueOf(i).Pop().value(), {.error = error}), absl::OkStatus());
  EXPECT_LE(grown_bytes(), kMaxMemory / 2);
  const std::vector<Job> dead = QueueOf(0).DeadLetters(pushed).value();
  EXPECT_EQ(dead.front().error, error);
  EXPECT_EQ(dead.back().error, "(no room)");
}

TEST(FullQueuesInAGroup, RefuseAForwardedPushAndStayFullAfterAFailover) {
  testing::Group group(3, {.configure = [](Options& o) { o.max_memory = 4 << 20; }});
  const std::vector<int> replicas = group.replicas();
  const std::string job(20'000, 'j');
  absl::Status push;
  while (push.ok()) push = Queue(group[replicas[0]], "q").Push(job).status();
  EXPECT_EQ(ReasonOf(push), Reason::kOutOfMemory) << push;
  group.Kill(group.master());
  const Queue queue(group[group.WaitForMaster()], "q");
  EXPECT_EQ(ReasonOf(queue.Push(job + job).status()), Reason::kOutOfMemory);
}

TEST(ProtectedDatabase, ALimiterLeavesRoomForTheCache) {
  const auto node = Node::Open({.max_memory = 2 << 20, .eviction = Eviction::kS3Fifo}).value();
  const RateLimiter limiter(*node, "", {.window = absl::Hours(1)});
  int counted = 0;
  for (int i = 0; i < 40'000; ++i) {
    const absl::Status taken = limiter.Take(std::to_string(i)).status();
    ASSERT_TRUE(taken.ok() || absl::IsResourceExhausted(taken)) << taken;
    counted += taken.ok();
  }
  EXPECT_GT(counted, 5000);
  EXPECT_FALSE(limiter.Take("0").value().allowed);
  EXPECT_TRUE(node->Set("k", std::string(500'000, 'v')).ok());
}

TEST(ProtectedDatabase, IsCountedButNotWatchedWithTheOthers) {
  const auto node = Node::Open({}).value();
  std::promise<std::string> first;
  const auto watch = node->Watch({}, [&](const ChangeBatch& batch) {
    if (!batch.changes.empty()) first.set_value(batch.changes[0].key);
  });
  ASSERT_TRUE(
      node->Write(Batch().Set("a", "", {.database = kProtectedDatabase}).Set("b", "")).ok());
  EXPECT_EQ(first.get_future().get(), "b");
  EXPECT_EQ(node->status().keys, 2u);
}

}  // namespace
}  // namespace vigil
