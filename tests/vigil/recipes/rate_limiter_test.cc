#include "vigil/recipes/rate_limiter.h"

#include <gtest/gtest.h>

#include "vigil/node.h"
#include "vigil/operation.h"

namespace vigil {
namespace {

TEST(RateLimiter, AllowsTheLimitInEachWindowAndCountsNoRefusal) {
  const auto node = Node::Open({}).value();
  const RateLimiter limiter(*node,
                            "r:", {.limit = 3, .window = absl::Hours(2)});
  EXPECT_EQ(limiter.Take("ann", 2).value().remaining, 1);
  const RateLimiter::Decision refused = limiter.Take("ann", 2).value();
  EXPECT_FALSE(refused.allowed);
  EXPECT_GT(refused.retry_after, absl::Hours(1));
  EXPECT_TRUE(limiter.Take("ann").value().allowed);
  EXPECT_FALSE(limiter.Take("ann").value().allowed);
  EXPECT_TRUE(limiter.Take("bob").value().allowed);
  EXPECT_LT(node->TimeToLive("rate:r:ann", {kProtectedDatabase}).value(),
            absl::Hours(3));
  for (const int cost : {-1, 0, 4})
    EXPECT_TRUE(absl::IsInvalidArgument(limiter.Take("eve", cost).status()));
}

TEST(RateLimiter, CounterWithoutATtlGetsOneAndARefusalAsksForAWait) {
  const auto node = Node::Open({}).value();
  ASSERT_TRUE(node->Write(Batch()
                              .In(kProtectedDatabase)
                              .Set("rate:a", "1")
                              .Set("rate:b", "1"))
                  .ok());
  const RateLimiter slow(*node, "", {.window = absl::Hours(1)});
  EXPECT_FALSE(slow.Take("a").value().allowed);
  EXPECT_LT(node->TimeToLive("rate:a", {kProtectedDatabase}).value(),
            absl::Hours(2));
  const RateLimiter fast(*node, "", {.window = absl::Nanoseconds(1)});
  EXPECT_EQ(fast.Take("b").value().retry_after, absl::Milliseconds(1));
}

}  // namespace
}  // namespace vigil
