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

TEST(QuorumOutage, InvalidationsWaitOnlyAsLongAsAFailoverTakes) {
  replication::Configuration three;
  three.members = {{"a", "a:1"}, {"b", "b:1"}, {"c", "c:1"}};
  sentinel::Status status{.no_quorum_since = Second(10), .failover_time = absl::Seconds(3)};
  // A joining node that has found nobody knows neither members nor peers.
  EXPECT_TRUE(ExpectsMaster({}, status, {}, Second(13)));
  EXPECT_FALSE(ExpectsMaster({}, status, {}, Second(14)));
  // Two of three members are a majority, but cannot found the group.
  status.peers = {{{.name = "b"}}, {{.name = "c", .sdown = true}}};
  EXPECT_TRUE(ExpectsMaster(three, status, {}, Second(13)));
  EXPECT_FALSE(ExpectsMaster(three, status, {}, Second(14)));
  // Without a majority, no failover is worth waiting for.
  status.peers[0].sdown = true;
  EXPECT_FALSE(ExpectsMaster(three, status, {}, Second(10)));
}

}  // namespace
}  // namespace vigil::quorum_outage_test
