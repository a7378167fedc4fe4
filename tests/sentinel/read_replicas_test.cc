// Tests of whole groups with read replicas: how many pings they cost, and that what the sentinels
// know stays right although those take turns (gossip.h).
#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/sentinel/sim_cluster.h"

namespace vigil::sentinel {
namespace {

// Three members with the default down_after, and the read replicas r0, r1, ...
class ReadReplicas : public testing::Test {
 protected:
  ReadReplicas() {
    for (const char* name : {"a", "b", "c"}) group_.Start(name);
    Pass(1);
    master_ = group_.SettledMaster().value();
  }
  ~ReadReplicas() override { EXPECT_EQ(group_.violation(), ""); }

  void GrowTo(size_t count) {
    while (readers_.size() < count) {
      readers_.push_back(absl::StrCat("r", readers_.size()));
      group_.AddReader(master_, readers_.back());
    }
    Pass(2);
  }
  void Pass(double seconds) { group_.RunUntil(group_.now() + absl::Seconds(seconds)); }
  uint64_t PingsASecond() {
    const uint64_t before = group_.pings();
    Pass(3);
    return (group_.pings() - before) / 3;
  }
  PeerReport Seen(const std::string& peer, const std::string& by) {
    const std::vector<PeerReport> peers = group_.status(by).peers;
    return peers.at(std::ranges::find(peers, peer, &PeerReport::name) - peers.begin());
  }
  int64_t Announced(const std::string& event) {
    return std::ranges::count_if(group_.log(),
                                 [&](const auto& line) { return line.text.starts_with(event); });
  }
  std::string Replica() const { return master_ == "a" ? "b" : "a"; }

  SimCluster group_{{.down_after = absl::Seconds(1)}};
  std::string master_;
  std::vector<std::string> readers_;
};

// Regression test: every node pinged every other.
TEST_F(ReadReplicas, EachCostsAtMostFourPingsASecond) {
  const uint64_t of_members = PingsASecond();
  for (const size_t count : {2, 8, 32}) {
    GrowTo(count);
    EXPECT_LE(PingsASecond(), of_members + 4 * count) << count;
  }
  EXPECT_EQ(Announced("+sdown"), 0);
}

TEST_F(ReadReplicas, WithoutAStreamOnlyTheMembersArePingedMoreOften) {
  GrowTo(16);
  const uint64_t idle = PingsASecond();
  for (const std::string& name : readers_) group_.Lag(name);
  Pass(1);
  // Four pings to the members instead of one, and three from them instead of one.
  const uint64_t unfed = PingsASecond();
  EXPECT_GE(unfed, idle + 16 * 2);
  EXPECT_LE(unfed, idle + 16 * 5);
}

TEST_F(ReadReplicas, ASilentReadReplicaIsMarkedDownAndUpAgain) {
  GrowTo(8);
  group_.Pause("r5");
  Pass(6);  // the turns of three members, one more, and down_after
  EXPECT_TRUE(Seen("r5", master_).sdown);
  EXPECT_TRUE(Seen("r5", Replica()).sdown);
  Pass(24);  // the turns of seven read replicas, and down_after
  EXPECT_TRUE(Seen("r5", "r0").sdown);
  EXPECT_EQ(Announced("+sdown"), 10) << "each other node, of that one only";
  EXPECT_LE(PingsASecond(), 24 + 4 * 8u) << "it is not pinged more for that";
  group_.Kill("r5");
  group_.Start("r5");
  Pass(1);
  EXPECT_FALSE(Seen("r5", master_).sdown);
  Pass(28);
  EXPECT_FALSE(Seen("r5", "r0").sdown);
}

TEST_F(ReadReplicas, LabelsAreExchangedWithTheMembersWithinFourSeconds) {
  GrowTo(8);
  for (const std::string& name : {master_, readers_[5]}) {
    group_.ChangeOptions(name, [](Options& options) { options.profile.labels["zone"] = "west"; });
  }
  Pass(4);
  EXPECT_EQ(Seen("r5", master_).profile.labels["zone"], "west");
  EXPECT_EQ(Seen(master_, "r0").profile.labels["zone"], "west");
  EXPECT_LT(Seen(master_, "r0").last_seen, absl::Milliseconds(300))
      << "the stream is a sign of life";
}

TEST_F(ReadReplicas, AReadReplicaThatTheLeaderMissedFindsTheNewMasterItself) {
  GrowTo(8);
  group_.Partition({{"a", "b", "c", "r0"}});
  group_.Kill(master_);
  Pass(0.5);
  const std::string next = group_.SettledMaster().value();
  EXPECT_EQ(group_.member("r0").master(), next);
  group_.Heal();
  Pass(0.5);
  for (const std::string& name : readers_) {
    EXPECT_EQ(group_.member(name).master(), next) << name;
    EXPECT_EQ(group_.status(name).master, next) << name;
    EXPECT_EQ(group_.status(name).unavailable_reason, "") << name;
  }
}

TEST_F(ReadReplicas, ARemovedReadReplicaIsForgottenAtOnce) {
  GrowTo(8);
  auto staying = group_.member(master_).configuration().readers;
  staying.pop_back();
  group_.Kill("r7");
  group_.member(master_).SetReaders(staying);
  Pass(1);
  EXPECT_EQ(group_.status(master_).peers.size(), 9u);
  EXPECT_EQ(group_.status("r0").peers.size(), 9u);
}

}  // namespace
}  // namespace vigil::sentinel
