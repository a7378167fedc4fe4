#include "vigil/internal/read/staleness_limit.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "tests/support/fakes/manual_clock.h"

namespace vigil {
namespace {

class Staleness : public ::testing::Test {
 protected:
  ManualClock clock_;
  MonoTime confirmed_at_;
  bool needs_quorum_ = true;
  bool isolated_ = false;
  StalenessLimit limit_{{clock_, [this] { return confirmed_at_; }, [this] { return needs_quorum_; },
                         [this] { return isolated_; }},
                        absl::Seconds(10)};
};

TEST_F(Staleness, ANodeServesReadsOnlyWithinTheLimitOfAConfirmation) {
  EXPECT_FALSE(limit_.Allows());  // although its clock began only a second ago
  confirmed_at_ = clock_.Mono();
  clock_.Advance(absl::Seconds(9.9));
  EXPECT_TRUE(limit_.Allows());
  clock_.Advance(absl::Seconds(2.1));
  EXPECT_FALSE(limit_.Allows());
  for (const char* part : {"UNAVAILABLE", "12s old", "max_staleness is 10s", "Freshness::Local()"})
    EXPECT_THAT(limit_.Refusal().ToString(), ::testing::HasSubstr(part));
  limit_.Set(absl::Seconds(30));
  EXPECT_TRUE(limit_.Allows());
  limit_.Set(absl::Seconds(10));
  EXPECT_FALSE(limit_.Allows());
}

TEST_F(Staleness, AnExemptionOfTheGroupLastsNoLongerThanAConfirmation) {
  needs_quorum_ = false;
  EXPECT_TRUE(limit_.Allows());
  needs_quorum_ = true;
  clock_.Advance(absl::Seconds(10));
  EXPECT_FALSE(limit_.Allows());

  confirmed_at_ = MonoTime::InfiniteFuture();  // The node is the only member.
  EXPECT_TRUE(limit_.Allows());
  confirmed_at_ = clock_.Mono();
  clock_.Advance(absl::Seconds(10));
  EXPECT_FALSE(limit_.Allows());
}

TEST_F(Staleness, AfterAWriteHasMissedItsQuorumANodeRefusesReadsWhileItIsCutOff) {
  confirmed_at_ = clock_.Mono();
  clock_.Advance(absl::Seconds(1));
  EXPECT_TRUE(limit_.Allows());
  limit_.OnMissedQuorum();
  EXPECT_TRUE(limit_.Allows()) << "a slow disk or a short time-out stops no read";
  isolated_ = true;
  EXPECT_FALSE(limit_.Allows());
  isolated_ = false;  // A replica never counts as isolated.
  clock_.Advance(absl::Seconds(2));
  EXPECT_FALSE(limit_.Allows());
  EXPECT_THAT(limit_.Refusal().ToString(), ::testing::HasSubstr("a failover may undo"));

  confirmed_at_ = clock_.Mono();
  clock_.Advance(absl::Seconds(9));
  EXPECT_TRUE(limit_.Allows());
}

TEST(MaxStaleness, OutlastsAFailoverByDefault) {
  Options options{.group = "g"};
  EXPECT_EQ(MaxStalenessOf(options), absl::Seconds(10));
  options.sentinel.down_after = absl::Seconds(30);
  EXPECT_EQ(MaxStalenessOf(options), absl::Seconds(90));
  options.max_staleness = absl::Seconds(5);
  EXPECT_EQ(MaxStalenessOf(options), absl::Seconds(5));
}

}  // namespace
}  // namespace vigil
