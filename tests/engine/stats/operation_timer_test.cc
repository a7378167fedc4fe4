#include "engine/stats/operation_timer.h"

#include <gtest/gtest.h>

#include <set>
#include <string>
#include <vector>

#include "tests/support/fakes/manual_clock.h"

namespace vigil::engine {
namespace {

class OperationTimerTest : public ::testing::Test {
 protected:
  void Run(OperationKind kind, std::string_view key, absl::Duration takes) {
    OperationTimer timer(stats_, clock_, kind, 0, key);
    timer.set_value_bytes(3);
    if (takes >= absl::Milliseconds(1)) timer.MayBeSlow();
    clock_.Advance(takes);
  }

  ManualClock clock_;
  Stats stats_{absl::Milliseconds(10), 128};
};

TEST_F(OperationTimerTest, ShortWritesAreSampledAndLongOnesAllTimed) {
  constexpr uint64_t kWrites = 10'000;
  for (uint64_t i = 0; i < kWrites; ++i) {
    Run(OperationKind::kSet, "key", absl::Microseconds(5));
    Run(OperationKind::kBatch, "", absl::Microseconds(5));
  }
  EXPECT_EQ(stats_.operations.calls(OperationKind::kSet), kWrites);
  EXPECT_GT(stats_.operations.times(OperationKind::kSet).count, 0u);
  EXPECT_LT(stats_.operations.times(OperationKind::kSet).count, kWrites / 10);
  EXPECT_EQ(stats_.operations.times(OperationKind::kBatch).count, kWrites);
}

TEST_F(OperationTimerTest, BelowAMillisecondTheSlowLogSeesEveryWrite) {
  stats_.SetSlowLog(absl::Microseconds(5), 128);
  for (int i = 0; i < 100; ++i) Run(OperationKind::kSet, "key", absl::Microseconds(5));
  EXPECT_EQ(stats_.slow.entries().size(), 100u);
}

TEST_F(OperationTimerTest, EveryShortReadIsCountedAndASampleOfThemTimed) {
  constexpr uint64_t kReads = 100'000;
  for (uint64_t i = 0; i < kReads; ++i) {
    Run(OperationKind::kGet, "key", absl::ZeroDuration());
  }
  EXPECT_EQ(stats_.operations.calls(OperationKind::kGet), kReads);
  const auto timed = stats_.operations.times(OperationKind::kGet).count;
  EXPECT_NEAR(static_cast<double>(timed), double{kReads} / kSamplingPeriod,
              double{kReads} / kSamplingPeriod / 5);
  EXPECT_EQ(stats_.hot.Top(1)[0].key, "key");
}

TEST_F(OperationTimerTest, TheStatusSaysWhatWasCalledAndHowLongItTook) {
  Run(OperationKind::kBatch, "", absl::Milliseconds(20));
  for (int i = 1; i < 4000; ++i) Run(OperationKind::kBatch, "", absl::Microseconds(2));
  Run(OperationKind::kGetMany, "", absl::ZeroDuration());

  const std::vector<OperationStatus> called = stats_.operations.status();
  ASSERT_EQ(called.size(), 2u);
  EXPECT_EQ(called[0].name, "mget");
  const OperationStatus& exec = called[1];
  EXPECT_EQ(exec.name, "exec");
  EXPECT_EQ(exec.calls, 4000u);
  EXPECT_EQ(exec.timed, 4000u);
  EXPECT_NEAR(absl::ToDoubleMicroseconds(exec.p99), 2, 0.1);
  EXPECT_EQ(exec.max, absl::Milliseconds(20));
  ASSERT_EQ(exec.buckets.size(), 2u);
  EXPECT_EQ(exec.buckets[0].count, 3999u);
  EXPECT_GT(exec.buckets[0].below, absl::Microseconds(2));
  EXPECT_LE(exec.buckets[0].below, absl::Microseconds(2.2));
  EXPECT_EQ(exec.buckets[1].count, 1u);
  EXPECT_GT(exec.buckets[1].below, absl::Milliseconds(20));
}

TEST_F(OperationTimerTest, SlowOperationsAreLoggedWithTheStartOfTheirKey) {
  const std::string key(1000, 'k');
  Run(OperationKind::kSet, "fast", absl::Milliseconds(10) - absl::Nanoseconds(1));
  Run(OperationKind::kSet, key, absl::Milliseconds(10));
  ASSERT_EQ(stats_.slow.entries().size(), 1u);
  const SlowOperation slow = stats_.slow.entries()[0];
  EXPECT_EQ(slow.operation, "set");
  EXPECT_EQ(slow.took, absl::Milliseconds(10));
  EXPECT_EQ(absl::ToUnixMillis(slow.ended), clock_.Wall().ms);
  EXPECT_EQ(slow.key, key.substr(0, 128));
  EXPECT_EQ(slow.key_bytes, 1000u);
  EXPECT_EQ(slow.value_bytes, 3u);
}

TEST_F(OperationTimerTest, InfinityAndNoLengthTurnTheSlowLogOff) {
  stats_.SetSlowLog(absl::InfiniteDuration(), 128);
  Run(OperationKind::kSet, "a", absl::Hours(1));
  EXPECT_TRUE(stats_.slow.entries().empty());
  stats_.SetSlowLog(absl::ZeroDuration(), 0);
  Run(OperationKind::kSet, "a", absl::Hours(1));
  EXPECT_TRUE(stats_.slow.entries().empty());
}

TEST_F(OperationTimerTest, NewOptionsOfTheSlowLogCountAtOnce) {
  for (const char* key : {"a", "b", "c"}) Run(OperationKind::kSet, key, absl::Milliseconds(10));
  stats_.SetSlowLog(absl::Milliseconds(1), 2);
  EXPECT_EQ(stats_.slow.entries().back().key, "b");
  Run(OperationKind::kSet, "d", absl::Milliseconds(1));
  EXPECT_EQ(stats_.slow.entries().size(), 2u);
  EXPECT_EQ(stats_.slow.entries().front().key, "d");
}

TEST_F(OperationTimerTest, ShortReadsThatMayBeSlowAreAllLoggedButStillSampled) {
  constexpr uint64_t kReads = 1000;
  for (uint64_t i = 0; i < kReads; ++i) {
    OperationTimer timer(stats_, clock_, OperationKind::kGet, 0, "key");
    timer.MayBeSlow();
    clock_.Advance(absl::Milliseconds(11));
  }
  EXPECT_EQ(stats_.slow.entries()[0].id, kReads - 1);
  EXPECT_LT(stats_.operations.times(OperationKind::kGet).count, kReads / 10);
}

TEST_F(OperationTimerTest, HitsAndMissesAreCounted) {
  for (const bool found : {true, true, false}) {
    OperationTimer timer(stats_, clock_, OperationKind::kGet, 0, "key");
    timer.Found(found);
  }
  stats_.operations.CountHits(10);
  EXPECT_EQ(stats_.operations.hits(), 12u);
  EXPECT_EQ(stats_.operations.misses(), 1u);
}

TEST(OperationKinds, HaveDifferentNames) {
  std::set<std::string_view> names;
  for (size_t i = 0; i < kOperationKinds; ++i) {
    names.insert(NameOf(static_cast<OperationKind>(i)));
  }
  EXPECT_EQ(names.size(), kOperationKinds);
  EXPECT_FALSE(names.contains("unknown"));
}

}  // namespace
}  // namespace vigil::engine
