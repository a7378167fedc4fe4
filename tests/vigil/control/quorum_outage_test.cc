#include "vigil/internal/control/quorum_outage.h"

#include <gtest/gtest.h>

namespace vigil::quorum_outage_test {
namespace {

MonoTime Second(int second) { return MonoTime{} + absl::Seconds(second); }

TEST(QuorumOutage, BeginsWithTheLastSignOfAQuorum) {
  EXPECT_EQ(TimeWithoutQuorum(std::nullopt, {}, Second(60)), absl::ZeroDuration());
  EXPECT_EQ(TimeWithoutQuorum(Second(50), {}, Second(60)), absl::Seconds(10));
  EXPECT_EQ(TimeWithoutQuorum(Second(50), Second(59), Second(60)), absl::Seconds(1));
}

TEST(QuorumOutage, IsLoggedOnceAfterTenSecondsAndOnceAtItsEnd) {
  QuorumWarning warning;
  const auto after = [&](int seconds) {
    return warning.Update(absl::Seconds(seconds), [] { return std::string("b is down"); })
        .value_or("");
  };
  for (int outage = 0; outage < 2; ++outage) {
    EXPECT_EQ(after(9), "");
    EXPECT_EQ(after(0), "");
    EXPECT_EQ(after(10), "this node has had no quorum for 10 seconds: b is down");
    EXPECT_EQ(after(45), "");
    EXPECT_EQ(after(0), "this node has a quorum now, after 45 seconds without one");
  }
}

}  // namespace
}  // namespace vigil::quorum_outage_test
