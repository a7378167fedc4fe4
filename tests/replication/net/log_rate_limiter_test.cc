#include "replication/net/log_rate_limiter.h"

#include <gtest/gtest.h>

namespace vigil::replication {
namespace {

constexpr MonoTime kStart{1};

TEST(LogRateLimiter, RepeatsAreLoggedOnceAMinuteEvenWhenTheyAlternate) {
  LogRateLimiter lines;
  EXPECT_TRUE(lines.ShouldLog("refused b", kStart));
  EXPECT_TRUE(lines.ShouldLog("refused c", kStart));
  EXPECT_FALSE(lines.ShouldLog("refused b", kStart + absl::Seconds(1)));
  EXPECT_FALSE(lines.ShouldLog("refused c", kStart + absl::Seconds(59)));
  EXPECT_TRUE(lines.ShouldLog("refused b", kStart + absl::Seconds(60)));
}

TEST(LogRateLimiter, RemembersALineForEachNodeOfTheLargestGroup) {
  LogRateLimiter lines;
  for (const bool is_first : {true, false}) {
    for (int i = 0; i < 256; ++i) ASSERT_EQ(lines.ShouldLog(std::to_string(i), kStart), is_first);
  }
}

TEST(LogRateLimiter, MemoryIsBounded) {
  LogRateLimiter lines;
  EXPECT_TRUE(lines.ShouldLog("first", kStart));
  for (size_t i = 1; i <= LogRateLimiter::kLinesMax; ++i) {
    EXPECT_TRUE(lines.ShouldLog(std::to_string(i), kStart));
  }
  EXPECT_TRUE(lines.ShouldLog("first", kStart)) << "forgotten with the others";
}

}  // namespace
}  // namespace vigil::replication
