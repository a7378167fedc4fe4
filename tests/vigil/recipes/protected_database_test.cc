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
    o.sentinel.down_after = o.sentinel.failover_timeout = absl::Seconds(20);
  };
  testing::Group group(2, {.configure = cache});
  Node& master = group[group.master()];
  Node& replica = group[group.replicas()[0]];
  const absl::Duration day = absl::Hours(24);
  Lock lock = Lock::Acquire(replica, "x", {.ttl = day}).value();
  const Queue queue = Queue::Open(replica, "q").value();
  const RateLimiter limiter(replica, "", {.window = day});
  ASSERT_EQ(queue.Push("job"), absl::OkStatus());
  ASSERT_TRUE(limiter.Take("ann").value().allowed);

  for (int i = 0; i < 2000; ++i)
    ASSERT_TRUE(master.Set(std::to_string(i), std::string(5000, 'v')).ok());
  ASSERT_TRUE(master.SwapDatabases(0, 1).ok());
  ASSERT_TRUE(master.FlushAll().ok());
  const WriteOptions there{.database = kProtectedDatabase};
  for (const absl::Status& refused :
       {master.FlushDatabase(there).status(),
        master.SwapDatabases(0, there.database).status(),
        master.SwapDatabases(there.database, 0).status(),
        master.DeletePrefix("lock:", there).status()})
    EXPECT_TRUE(absl::IsInvalidArgument(refused)) << refused;

  EXPECT_TRUE(absl::IsAborted(Lock::Acquire(master, "x").status()));
  EXPECT_EQ(lock.Release(), absl::OkStatus());
  EXPECT_EQ(queue.Pop().value().data, "job");
  EXPECT_FALSE(limiter.Take("ann").value().allowed);
}

TEST(ProtectedDatabase, RefusesWritesWhenItFillsTheStore) {
  const auto node = Node::Open(Options::ForCache(2 << 20)).value();
  const Queue queue = Queue::Open(*node, "q").value();
  uint64_t pushed = 0;
  for (int i = 0; i < 30; ++i)
    pushed += queue.Push(std::string(100'000, 'j')).ok();
  EXPECT_LT(pushed, 30u);
  for (; pushed > 0; --pushed)
    EXPECT_EQ(queue.Done(queue.Pop().value()), absl::OkStatus());
}

TEST(ProtectedDatabase, IsCountedButNotWatchedWithTheOthers) {
  const auto node = Node::Open({}).value();
  std::promise<std::string> first;
  const auto watch = node->Watch({}, [&](const ChangeBatch& batch) {
    if (!batch.changes.empty()) first.set_value(batch.changes[0].key);
  });
  ASSERT_TRUE(
      node->Write(
              Batch().In(kProtectedDatabase).Set("a", "").In(0).Set("b", ""))
          .ok());
  EXPECT_EQ(first.get_future().get(), "b");
  EXPECT_EQ(node->status().keys, 2u);
}

}  // namespace
}  // namespace vigil
