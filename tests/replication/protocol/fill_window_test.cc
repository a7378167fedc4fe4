#include "replication/protocol/fill_window.h"

#include <algorithm>
#include <cstdint>

#include "gtest/gtest.h"

namespace vigil::replication {
namespace {

// A master that always fills its window, and a link to its quorum.
class SaturatedLink : public testing::Test {
 protected:
  // Returns the time that the last commit has taken.
  absl::Duration Run(int commits, double bytes_per_second, absl::Duration round_trip) {
    absl::Duration took;
    for (int i = 0; i < commits; ++i) {
      const auto bytes = static_cast<double>(window_.bytes());
      took = std::max(round_trip, absl::Seconds(bytes / bytes_per_second));
      Commit(window_.bytes(), took);
    }
    return took;
  }
  void Commit(uint64_t backlog, absl::Duration took) {
    window_.OnCommitted(backlog, now_, now_ + took);
    now_ = now_ + took;
  }

  MonoTime now_ = {};
  FillWindow window_{now_};
};

TEST_F(SaturatedLink, AFastLinkWithALongRoundTripIsFilled) {
  const absl::Duration took = Run(30, 50e6, absl::Milliseconds(100));
  EXPECT_GE(window_.bytes(), 5'000'000u);
  EXPECT_LT(took, absl::Milliseconds(130));
}

TEST_F(SaturatedLink, TheDelayOnANarrowLinkDoesNotCreepUp) {
  Commit(100, absl::Milliseconds(1));
  EXPECT_LT(Run(10'000, 3e6, absl::Milliseconds(1)), absl::Milliseconds(75));
}

TEST_F(SaturatedLink, OneDelayedCommitShrinksTheWindowOfALinkThatBecomesNarrow) {
  Run(100, 100e6, absl::Milliseconds(1));
  EXPECT_LT(Run(2, 3e6, absl::Milliseconds(1)), absl::Milliseconds(75));
}

TEST_F(SaturatedLink, ASlowFirstCommitIsNotTakenForTheRoundTrip) {
  Commit(16 << 20, absl::Seconds(5));
  EXPECT_EQ(window_.bytes(), FillWindow::kInitialBytes);
  Commit(400'000, absl::Seconds(1));
  Commit(100, absl::Milliseconds(1));
  EXPECT_EQ(window_.bytes(), FillWindow::kInitialBytes);
}

// Each of twelve replicas gets 500 KB a second, if they share 50 Mbit/s.
TEST_F(SaturatedLink, TheDelayStaysShortOnALinkThatManyReplicasShare) {
  Commit(100, absl::Milliseconds(1));
  EXPECT_LT(Run(100, 500e3, absl::Milliseconds(1)), absl::Milliseconds(30));
  EXPECT_LT(window_.held_bytes_max(), window_.bytes());
}

TEST_F(SaturatedLink, TheWindowRecoversFromOneCommitThatSeemsInstant) {
  Run(100, 50e6, absl::Milliseconds(40));
  const uint64_t before = window_.bytes();
  Commit(100, absl::ZeroDuration());
  Run(1000, 50e6, absl::Milliseconds(40));
  EXPECT_GT(window_.bytes(), before * 9 / 10);
}

TEST_F(SaturatedLink, TheWindowRecoversWhenTheRouteBecomesLonger) {
  Run(100, 50e6, absl::Milliseconds(1));
  Run(400, 50e6, absl::Milliseconds(100));
  EXPECT_GE(window_.bytes(), 5'000'000u);
}

TEST_F(SaturatedLink, AnExpiredRoundTripIsNotReplacedByTheDelayOfTheWindowItself) {
  Commit(100, absl::Milliseconds(1));
  for (int i = 0; i < 10'000; ++i) {
    // A commit is late now and then, because values are not split.
    ASSERT_LT(Run(10, 500e3, absl::Milliseconds(1)), absl::Milliseconds(40));
    const uint64_t backlog = window_.bytes() + 4000;
    Commit(backlog, absl::Seconds(static_cast<double>(backlog) / 500e3));
  }
}

TEST_F(SaturatedLink, OneEarlyCommitDoesNotEvenDoubleTheWindow) {
  const uint64_t before = window_.bytes();
  Commit(before, absl::Milliseconds(1));
  EXPECT_GT(window_.bytes(), before);
  EXPECT_LT(window_.bytes(), 2 * before);
}

TEST_F(SaturatedLink, TheTimeInWhichTheMasterHoldsFillsDoesNotShrinkTheWindow) {
  Run(100, 100e6, absl::Milliseconds(1));
  const uint64_t before = window_.bytes();
  Commit(window_.held_bytes_max() - 1, absl::Milliseconds(200));
  EXPECT_EQ(window_.bytes(), before);
}

}  // namespace
}  // namespace vigil::replication
