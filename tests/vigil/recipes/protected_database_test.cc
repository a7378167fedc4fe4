#include <gtest/gtest.h>

#include <future>
#include <string>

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
  LockGuard lock = Lock(replica, "x", {.ttl = day}).Acquire().value();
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

  EXPECT_TRUE(absl::IsAborted(Lock(master, "x").Acquire().status()));
  EXPECT_EQ(lock.Release(), absl::OkStatus());
  EXPECT_EQ(queue.Pop().value().data, "job");
  EXPECT_FALSE(limiter.Take("ann").value().allowed);
}

TEST(ProtectedDatabase, WhenItFillsTheStoreAllButPushesWork) {
  const auto node = Node::Open({.max_memory = 2 << 20, .eviction = Eviction::kS3Fifo}).value();
  const Queue queue(*node, "q", {.lease = absl::Hours(1), .max_attempts = 1});
  LockGuard lock = Lock(*node, "x").Acquire().value();
  uint64_t pushed = 0;
  for (const size_t bytes : {2000, 100, 0}) {
    while (queue.Push(std::string(bytes, 'j')).ok()) ++pushed;
  }
  for (uint64_t i = 0; i < pushed; ++i)
    ASSERT_EQ(queue.Retry(queue.Pop().value(), {}, "failed"), absl::OkStatus());
  EXPECT_EQ(queue.Redrive().value(), pushed);
  EXPECT_EQ(queue.Done(queue.Pop().value()), absl::OkStatus());
  for (uint64_t i = 1; i < pushed; ++i) ASSERT_TRUE(queue.Retry(queue.Pop().value()).ok());
  EXPECT_EQ(lock.Release(), absl::OkStatus());
  EXPECT_EQ(queue.ClearDeadLetters().value(), pushed - 1);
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
