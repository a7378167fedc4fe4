#include "replication/core/in_sync_replicas.h"

#include <gtest/gtest.h>

namespace vigil::replication {
namespace {

// The log ends at index 10, and one replica has applied all of it.
class InSyncSet : public testing::Test {
 protected:
  static constexpr NodeId kReplica{1};
  static constexpr absl::Duration kStep = absl::Milliseconds(50);

  InSyncSet() { set_.OnApplied(kReplica, 10, now_); }

  void Invalidate(uint64_t index) { set_.OnLog(index, index, now_); }
  // The replica acknowledges `applied` after each tick.
  void Pass(absl::Duration time, uint64_t applied) {
    for (const MonoTime end = now_ + time; now_ < end;) {
      now_ = now_ + kStep;
      set_.OnTick(now_);
      set_.OnApplied(kReplica, applied, now_);
    }
  }

  MonoTime now_;
  InSyncReplicas set_{10};
};

TEST_F(InSyncSet, ANewReplicaDelaysOnlyNewWritesAndIsInSyncOnceItHasTheEarlierRecords) {
  constexpr NodeId kNewReplica{2};
  Invalidate(11);
  set_.OnApplied(kNewReplica, 5, now_);
  Invalidate(12);
  EXPECT_EQ(set_.released(), 10u);
  set_.OnApplied(kReplica, 12, now_);
  EXPECT_EQ(set_.released(), 11u);
  EXPECT_FALSE(set_.IsInSync(kNewReplica));
  set_.OnApplied(kNewReplica, 11, now_);
  EXPECT_TRUE(set_.IsInSync(kNewReplica));
  set_.OnApplied(kNewReplica, 12, now_);
  EXPECT_EQ(set_.released(), 12u);
}

TEST_F(InSyncSet, AStuckReplicaCostsOnePauseEvenIfItReconnects) {
  Invalidate(11);
  Pass(InSyncReplicas::kPatience - kStep, 10);
  EXPECT_EQ(set_.released(), 10u);
  Pass(kStep, 10);
  EXPECT_EQ(set_.released(), 11u);
  EXPECT_FALSE(set_.IsInSync(kReplica));
  set_.OnUnlinked(kReplica);
  Pass(absl::Minutes(1), 10);
  Invalidate(12);
  EXPECT_EQ(set_.released(), 12u);
}

TEST_F(InSyncSet, ALaggingReplicaReturnsAfterItHasKeptUpForAWhile) {
  Invalidate(11);
  Pass(absl::Minutes(1), 10);
  Pass(InSyncReplicas::kProbation, 11);
  EXPECT_FALSE(set_.IsInSync(kReplica));
  Pass(2 * kStep, 11);
  EXPECT_TRUE(set_.IsInSync(kReplica));
}

TEST_F(InSyncSet, AReplicaMayLagWhileNoWriteWaits) {
  set_.OnLog(20, /*awaited=*/0, now_);
  Pass(absl::Minutes(1), 10);
  EXPECT_TRUE(set_.IsInSync(kReplica));
}

TEST_F(InSyncSet, TheEndOfAStreamEndsTheWaitAtOnce) {
  Invalidate(11);
  set_.OnUnlinked(kReplica);
  EXPECT_EQ(set_.released(), 11u);
  EXPECT_FALSE(set_.IsInSync(kReplica));
}

}  // namespace
}  // namespace vigil::replication
