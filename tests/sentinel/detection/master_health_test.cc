#include "sentinel/detection/master_health.h"

#include "gtest/gtest.h"
#include "tests/sentinel/fixtures.h"

namespace vigil::sentinel {
namespace {

class MasterHealthTest : public testing::Test {
 protected:
  void Learn(const replication::MemberView& view, int64_t ms) {
    topology_.Learn(*topology_.Find(view.name), view, At(ms));
  }
  // a and c follow b.
  void BeginWithMasterB() {
    Learn(Formed("a", {kOne, 5}), 0);
    Learn(Master("b", kOne), 0);
    Learn(Formed("c", {kOne, 5}), 0);
    health_.Update(topology_, true, At(0));
  }
  void SayDown(const std::string& peer, Epoch epoch, int64_t ms) {
    topology_.Find(peer)->opinion = {.master_down = true, .epoch = epoch, .master = ""};
    topology_.Find(peer)->opinion_at = At(ms);
  }
  bool DownAt(int64_t ms) {
    health_.Update(topology_, true, At(ms));
    return health_.down();
  }

  Topology topology_{OptionsFor("a"), At(0)};
  MasterHealth health_{OptionsFor("a")};
};

TEST_F(MasterHealthTest, DownAtOnceWhenTheLastMasterIsSubjectivelyDown) {
  BeginWithMasterB();
  EXPECT_FALSE(DownAt(100));
  topology_.Find("b")->sdown = true;
  EXPECT_TRUE(DownAt(101));
  EXPECT_EQ(health_.why(), "it does not answer");
  EXPECT_FALSE(health_.odown()) << "alone";
}

TEST_F(MasterHealthTest, AMasterThatReportsAsReplicaIsDownOnceAllPeersHaveAnswered) {
  BeginWithMasterB();
  Learn(Formed("b", {kOne, 5}), 100);
  EXPECT_FALSE(DownAt(100)) << "perhaps c is master by now";
  Learn(Formed("c", {kOne, 5}), 101);
  EXPECT_TRUE(DownAt(101));
  EXPECT_EQ(health_.why(), "it is no longer master");
}

TEST_F(MasterHealthTest, WhileAPromiseIsUnusedItsLeaderGetsADownAfter) {
  BeginWithMasterB();
  const auto fenced = Fenced(Formed("c", {kOne, 5}), kTwo);
  Learn(fenced, 100);
  EXPECT_FALSE(DownAt(100));
  Learn(Formed("b", {kOne, 5}), 110);  // it has learned of the new master
  Learn(fenced, 110);
  EXPECT_FALSE(DownAt(599));
  EXPECT_EQ(health_.deadline(), At(600));
  EXPECT_TRUE(DownAt(600));
}

TEST_F(MasterHealthTest, ANewGroupWaitsUntilAllHaveSpokenOrAreDown) {
  Learn(Empty("a"), 0);
  Learn(Empty("b"), 10);
  EXPECT_FALSE(DownAt(10));
  topology_.Find("c")->sdown = true;
  EXPECT_TRUE(DownAt(20));
  EXPECT_EQ(health_.why(), "no master yet");
}

TEST_F(MasterHealthTest, StaysDownUntilAMasterStands) {
  BeginWithMasterB();
  topology_.Find("b")->sdown = true;
  EXPECT_TRUE(DownAt(100));
  topology_.Find("b")->sdown = false;
  Learn(Formed("b", {kOne, 5}), 200);  // it returns as a replica
  EXPECT_TRUE(DownAt(200));
  Learn(Master("c", kTwo), 300);
  EXPECT_FALSE(DownAt(300));
}

TEST_F(MasterHealthTest, NothingIsDownInTilt) {
  BeginWithMasterB();
  topology_.Find("b")->sdown = true;
  EXPECT_TRUE(DownAt(100));
  health_.Update(topology_, /*trusted=*/false, At(110));
  EXPECT_FALSE(health_.down());
  EXPECT_FALSE(health_.opinion(topology_).master_down);
}

struct QuorumRow {
  Epoch about;
  int64_t reported_at;
  int64_t now;
  bool odown;
  const char* why;
};

TEST_F(MasterHealthTest, ObjectivelyDownTable) {
  const QuorumRow rows[] = {
      {kOne, 100, 101, true, "fresh, about this master"},
      {kTwo, 100, 101, true, "about a newer one"},
      {{}, 100, 101, false, "about an older one"},
      {kOne, 100, 724, true, "five ping periods are 625 ms"},
      {kOne, 100, 725, false, "too old"},
  };
  for (const QuorumRow& row : rows) {
    topology_ = Topology(OptionsFor("a"), At(0));
    health_ = MasterHealth(OptionsFor("a"));
    BeginWithMasterB();
    topology_.Find("b")->sdown = true;
    SayDown("c", row.about, row.reported_at);
    EXPECT_TRUE(DownAt(row.now));
    EXPECT_EQ(health_.odown(), row.odown) << row.why;
  }
}

TEST_F(MasterHealthTest, TheOpinionOfANodeWithoutAnIdentityDoesNotCount) {
  BeginWithMasterB();
  Learn(Wiped("c"), 50);
  topology_.Find("b")->sdown = true;
  SayDown("c", kOne, 100);
  EXPECT_TRUE(DownAt(100));
  EXPECT_FALSE(health_.odown());
}

}  // namespace
}  // namespace vigil::sentinel
