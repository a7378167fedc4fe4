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
