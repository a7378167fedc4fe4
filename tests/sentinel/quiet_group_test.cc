// Tests of whole groups in which the master vouches for the replicas (detection/quiet.h).
#include <algorithm>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tests/sentinel/sim_cluster.h"

namespace vigil::sentinel {
namespace {

// Seven members with the default down_after.
class QuietGroup : public testing::Test {
 protected:
  QuietGroup() {
    for (const std::string& name : replicas_) group_.Start(name);
    Pass(8);
    master_ = group_.SettledMaster().value();
    std::erase(replicas_, master_);
  }
  ~QuietGroup() override { EXPECT_EQ(group_.violation(), ""); }

  void Pass(double seconds) { group_.RunUntil(group_.now() + absl::Seconds(seconds)); }
  uint64_t PingsASecond() {
    const uint64_t before = group_.pings();
    Pass(3);
    return (group_.pings() - before) / 3;
  }
  bool SeesDown(const std::string& observer, const std::string& peer) {
    const std::vector<PeerReport> peers = group_.status(observer).peers;
    return std::ranges::find(peers, peer, &PeerReport::name)->sdown;
  }

  // Four pings a second in each direction between the master and a replica, and a turn of each replica.
  static constexpr uint64_t kQuietPings = 6 * 8 + 6;
  std::vector<std::string> replicas_ = {"a", "b", "c", "d", "e", "f", "g"};
  SimCluster group_{{.names = replicas_, .quorum = 4, .down_after = absl::Seconds(1)}};
  std::string master_;
};

TEST_F(QuietGroup, OnlyTheMasterPingsAndIsPingedAtTheFullRate) {
  EXPECT_LE(PingsASecond(), kQuietPings);
  EXPECT_EQ(group_.LogText().find("+sdown"), std::string::npos);
}

TEST_F(QuietGroup, EveryMemberSoonSeesASilentReplicaDownAndTheQuietReturnsWithIt) {
  group_.Pause(replicas_[0]);
  Pass(1.75);
  for (size_t i = 1; i < replicas_.size(); ++i) EXPECT_TRUE(SeesDown(replicas_[i], replicas_[0]));
  group_.Resume(replicas_[0]);
  Pass(8);
  EXPECT_FALSE(SeesDown(replicas_[1], replicas_[0]));
  EXPECT_LE(PingsASecond(), kQuietPings);
}

TEST_F(QuietGroup, AReplicaThatFallsSilentWithTheMasterIsDownAsSoonAsTheMaster) {
  group_.Pause(master_);
  group_.Pause(replicas_[0]);
  Pass(1.01);
  for (size_t i = 1; i < replicas_.size(); ++i) {
    EXPECT_TRUE(SeesDown(replicas_[i], master_));
    for (size_t j = 0; j < replicas_.size(); ++j)
      EXPECT_TRUE(i == j || SeesDown(replicas_[i], replicas_[j]) == (j == 0)) << i << " of " << j;
  }
  Pass(0.15);
  EXPECT_EQ(group_.promotions(), 2u);
}

}  // namespace
}  // namespace vigil::sentinel
