#include "replication/watchdog.h"

#include <gtest/gtest.h>

namespace vigil::replication {
namespace {

constexpr absl::Duration kPatience = absl::Seconds(4);

MonoTime AtSecond(int64_t seconds) {
  return MonoTime{} + absl::Seconds(seconds);
}

TEST(Watchdog, IsMissingWhenTheThreadHasNotBeatenForLong) {
  Watchdog pulse;
  for (int i = 10; i <= 14; ++i)
    EXPECT_FALSE(pulse.Missing(AtSecond(i), kPatience)) << i;
  EXPECT_TRUE(pulse.Missing(AtSecond(15), kPatience));
  pulse.Beat(AtSecond(16));
  EXPECT_FALSE(pulse.Missing(AtSecond(16), kPatience));
  EXPECT_EQ(pulse.Silence(AtSecond(18)), absl::Seconds(2));
}

TEST(Watchdog, AProcessThatStoodStillProvesNothing) {
  Watchdog pulse;
  EXPECT_FALSE(pulse.Missing(AtSecond(10), kPatience));
  EXPECT_FALSE(pulse.Missing(AtSecond(100), kPatience));
  EXPECT_FALSE(pulse.Missing(AtSecond(102), kPatience));
}

}  // namespace
}  // namespace vigil::replication
