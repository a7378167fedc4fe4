// Tests of what sentinels pass on for people, and of options that change while they run.
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/sentinel/sim_cluster.h"

namespace vigil::sentinel {
namespace {

class RunningGroup : public testing::Test {
 protected:
  RunningGroup() {
    for (const char* name : {"a", "b", "c"}) cluster_.Start(name);
    Wait(absl::Seconds(5));
    master_ = cluster_.SettledMaster().value();
    for (const char* name : {"a", "b", "c"}) {
      if (name != master_) replicas_.push_back(name);
    }
  }
  void Wait(absl::Duration time) { cluster_.RunUntil(cluster_.now() + time); }
  void SetDownAfter(absl::Duration time) {
    for (const char* name : {"a", "b", "c"})
      cluster_.ChangeOptions(name, [&](Options& o) { o.down_after = time; });
  }
  static std::string IneligibleReasonOf(const std::string& name,
                                        const std::vector<Candidate>& candidates) {
    for (const Candidate& candidate : candidates) {
      if (candidate.name == name) return candidate.ineligible_reason;
    }
    return "(missing)";
  }

  SimCluster cluster_{{}};  // down_after is 500 ms
  std::string master_;
  std::vector<std::string> replicas_;
};

TEST_F(RunningGroup, EveryNodeExplainsTheFailoverEvenTheOneThatWasDead) {
  const MonoTime killed = cluster_.now();
  cluster_.Kill(master_);
  Wait(absl::Seconds(10));
  cluster_.Start(master_);
  Wait(absl::Seconds(1));
  for (const char* name : {"a", "b", "c"}) {
    const auto [report, age] = cluster_.status(name).last_failover.value();
    EXPECT_EQ(report.old_master, master_);
    EXPECT_EQ(report.new_master, cluster_.SettledMaster());
    EXPECT_THAT(replicas_, testing::Contains(report.leader));
    EXPECT_THAT(report.cause, testing::HasSubstr("seen by 2 of 3"));
    EXPECT_THAT(report.steps, testing::Contains(testing::StartsWith("chosen")));
    EXPECT_THAT(IneligibleReasonOf(master_, report.candidates), testing::StartsWith("is down"));
    EXPECT_EQ(IneligibleReasonOf(report.new_master, report.candidates), "");
    EXPECT_LT(age, cluster_.now() - killed);
    EXPECT_GT(age, absl::Seconds(9));
  }
}

TEST_F(RunningGroup, AnAbortedFailoverIsExplainedToo) {
  cluster_.LoseAnswersTo(Topic::kFence);
  cluster_.Kill(master_);
  Wait(absl::Seconds(12));
  const FailoverReport report = cluster_.status(replicas_[0]).last_failover.value().report;
  EXPECT_EQ(report.new_master, "");
  EXPECT_THAT(report.steps.back(), testing::StartsWith("aborted"));
}

TEST_F(RunningGroup, SaysWhyAMemberCannotBePromoted) {
  const auto ineligible_reason = [&](const std::string& name) {
    return IneligibleReasonOf(name, cluster_.status(master_).candidates);
  };
  cluster_.Kill(replicas_[0]);
  Wait(absl::Seconds(1));
  EXPECT_EQ(ineligible_reason(master_), "is the master");
  EXPECT_THAT(ineligible_reason(replicas_[0]), testing::StartsWith("is down"));
  EXPECT_EQ(ineligible_reason(replicas_[1]), "");
  cluster_.Wipe(replicas_[0]);
  cluster_.Start(replicas_[0]);
  Wait(absl::Seconds(1));
  EXPECT_THAT(ineligible_reason(replicas_[0]), testing::HasSubstr("lost its data_dir"));
}

TEST_F(RunningGroup, ALongerDownAfterOutlastsAPause) {
  SetDownAfter(absl::Seconds(5));
  cluster_.Pause(master_);
  Wait(absl::Seconds(4));
  EXPECT_EQ(cluster_.promotions(), 1u);
  Wait(absl::Seconds(4));
  EXPECT_EQ(cluster_.promotions(), 2u);
}

// The last answer is older than the new down_after, because pings were rare.
TEST_F(RunningGroup, AShorterDownAfterCountsOnlySilenceAfterTheChange) {
  SetDownAfter(absl::Seconds(10));
  Wait(absl::Milliseconds(2900));
  const size_t events = cluster_.log().size();
  SetDownAfter(absl::Milliseconds(100));
  Wait(absl::Seconds(2));
  EXPECT_EQ(cluster_.log().size(), events) << cluster_.LogText();
  cluster_.Pause(master_);
  Wait(absl::Milliseconds(400));
  EXPECT_EQ(cluster_.promotions(), 2u);
}

TEST_F(RunningGroup, ALongerDownAfterDoesNotReviveAPeer) {
  cluster_.Pause(replicas_[0]);
  Wait(absl::Seconds(1));
  SetDownAfter(absl::Seconds(10));
  Wait(absl::Seconds(1));
  EXPECT_THAT(IneligibleReasonOf(replicas_[0], cluster_.status(master_).candidates),
              testing::StartsWith("is down"));
}

TEST_F(RunningGroup, ANewQuorumCounts) {
  const auto set_quorum = [&](int quorum) {
    for (const std::string& name : replicas_)
      cluster_.ChangeOptions(name, [&](Options& o) { o.quorum = quorum; });
    Wait(absl::Seconds(3));
  };
  set_quorum(3);
  cluster_.Kill(master_);
  Wait(absl::Seconds(3));
  EXPECT_EQ(cluster_.promotions(), 1u);
  set_quorum(2);
  EXPECT_EQ(cluster_.promotions(), 2u);
}

}  // namespace
}  // namespace vigil::sentinel
