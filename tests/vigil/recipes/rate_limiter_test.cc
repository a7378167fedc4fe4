#include "vigil/recipes/rate_limiter.h"

#include <gtest/gtest.h>

#include "vigil/node.h"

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
  EXPECT_LT(node->TimeToLive("r:ann").value(), absl::Hours(3));
  for (const int cost : {-1, 0, 4})
    EXPECT_TRUE(absl::IsInvalidArgument(limiter.Take("eve", cost).status()));
}

}  // namespace
}  // namespace vigil
