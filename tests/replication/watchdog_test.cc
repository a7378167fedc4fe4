#include "replication/watchdog.h"

#include <gtest/gtest.h>

namespace vigil::replication {
namespace {

constexpr absl::Duration kPatience = absl::Seconds(4);

MonoTime AtSecond(int64_t seconds) { return MonoTime{} + absl::Seconds(seconds); }

TEST(Watchdog, IsMissingWhenTheThreadHasNotBeatenForLong) {
  Watchdog watchdog;
  for (int i = 10; i <= 14; ++i) EXPECT_FALSE(watchdog.Missing(AtSecond(i), kPatience)) << i;
  EXPECT_TRUE(watchdog.Missing(AtSecond(15), kPatience));
  watchdog.Beat(AtSecond(16));
  EXPECT_FALSE(watchdog.Missing(AtSecond(16), kPatience));
  EXPECT_EQ(watchdog.HeartbeatAge(AtSecond(18)), absl::Seconds(2));
}

TEST(Watchdog, AThreadThatHasAnnouncedLongWorkGetsItsTime) {
  Watchdog watchdog;
  watchdog.Beat(AtSecond(30));
  for (int i = 10; i <= 33; ++i) EXPECT_FALSE(watchdog.Missing(AtSecond(i), kPatience)) << i;
  EXPECT_TRUE(watchdog.Missing(AtSecond(34), kPatience));
}

TEST(Watchdog, AProcessThatStoodStillProvesNothing) {
  Watchdog watchdog;
  EXPECT_FALSE(watchdog.Missing(AtSecond(10), kPatience));
  EXPECT_FALSE(watchdog.Missing(AtSecond(100), kPatience));
  EXPECT_FALSE(watchdog.Missing(AtSecond(102), kPatience));
}

}  // namespace
}  // namespace vigil::replication
