#include "vigil/recipes/rate_limiter.h"

#include <gtest/gtest.h>

#include "tests/vigil/recipes/waits.h"
#include "vigil/node.h"

namespace vigil {
namespace {

TEST(RateLimiter, ACounterOfAnUnknownFormatIsAnErrorAndStaysAsItIs) {
  const auto node = Node::Open({}).value();
  const RateLimiter limiter(*node, "r", {.limit = 3, .window = absl::Hours(2)});
  const std::string key = "rate:2h:1:rann", value = "\2more";
  ASSERT_TRUE(node->Set(key, value, {.database = kProtectedDatabase}).ok());
  EXPECT_TRUE(absl::IsUnimplemented(limiter.Take("ann").status()));
  EXPECT_EQ(node->Get(key, {kProtectedDatabase})->data, value);
}

TEST(RateLimiter, AllowsTheLimitInEachWindowAndCountsNoRefusal) {
  const auto node = Node::Open({}).value();
  const RateLimiter limiter(*node, "r:", {.limit = 3, .window = absl::Hours(2)});
  EXPECT_EQ(limiter.Take("ann", 2).value().remaining, 1);
  const RateLimiter::Decision refused = limiter.Take("ann", 2).value();
  EXPECT_FALSE(refused.allowed);
  EXPECT_GT(refused.retry_after, absl::Hours(1));
  EXPECT_TRUE(limiter.Take("ann").value().allowed);
  EXPECT_FALSE(limiter.Take("ann").value().allowed);
  EXPECT_TRUE(limiter.Take("bob").value().allowed);
  for (const int cost : {-1, 0, 4})
    EXPECT_TRUE(absl::IsInvalidArgument(limiter.Take("eve", cost).status()));
}

TEST(RateLimiterInAGroup, LimitsOfOneNameHoldTogetherAndMayChange) {
  testing::Group group(1);
  const auto take = [&](int64_t limit, absl::Duration window) {
    return RateLimiter(group[0], "api", {.limit = limit, .window = window}).Take("ann").value();
  };
  int allowed = 0;
  for (int i = 0; i < 100; ++i) {
    if (i % 20 == 0) group.MoveClock(0, absl::Hours(1));
    allowed += take(10, absl::Hours(1)).allowed && take(25, absl::Hours(24)).allowed;
  }
  EXPECT_EQ(allowed, 25);
  EXPECT_EQ(take(30, absl::Hours(24)).remaining, 4);
  EXPECT_EQ(take(5, absl::Hours(24)).remaining, 0);
  EXPECT_LE(take(5, absl::Hours(24)).retry_after, absl::Hours(20));
  group.MoveClock(0, absl::Hours(-100));
  EXPECT_LE(take(5, absl::Hours(24)).retry_after, absl::Hours(24));
}

}  // namespace
}  // namespace vigil
