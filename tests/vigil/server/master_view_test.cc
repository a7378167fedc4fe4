#include "vigil/server/sentinel_port/master_view.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"

namespace vigil::redis::master_view_test {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::StartsWith;

// Nodes are named by letters, which are also their hosts. c has priority 0.
class MasterViewTest : public ::testing::Test {
 protected:
  void Hear(const std::string& master, uint64_t epoch, const std::string& nodes,
            const std::string& down = "", const std::string& wiped = "") {
    Topology topology{.master = master, .epoch = epoch};
    for (const char letter : nodes) {
      const std::string name(1, letter);
      TopologyNode& node = topology.nodes.emplace_back();
      node.name = name;
      node.address = name + ":1";
      node.ready = (down + wiped).find(letter) == std::string::npos;
      if (down.find(letter) == std::string::npos) continue;
      node.reachable = absl::UnavailableError("");
      node.sdown_count = 2;
    }
    view_.OnTopology(heard_ = topology);
  }
  static ServerInfo Info(const std::string& name, const std::string& role,
                         bool stray = false, int uptime = 100) {
    return ServerInfo(absl::StrCat(
        "node_id:", name, "\r\nrole:", role, "\r\nuptime_in_seconds:", uptime,
        "\r\nslave_priority:", name == "c" ? 0 : 100,
        "\r\nmembers_version:1\r\n", stray ? "" : "group_member1:name=x,\r\n"));
  }
  void Answer(const ServerInfo& info) {
    view_.OnInfo(info.Text("node_id"), info, view_.generation(), {});
  }
  void Form() {
    Hear("a", 1, "abc");
    Answer(Info("a", "master"));
    Answer(Info("b", "slave"));
    ASSERT_EQ(Master(), "a");
    view_.TakeEvents();
  }
  std::string Master() const {
    return view_.master().value_or(Endpoint{}).host;
  }
  std::string AddressReply() const {
    std::string reply;
    Reply out(reply, 2);
    view_.WriteMasterAddress(out);
    return reply;
  }
  std::string QuorumCheck() const {
    std::string reply;
    Reply out(reply, 2);
    view_.WriteQuorumCheck(out);
    return reply;
  }
  std::vector<std::string> Events() {
    std::vector<std::string> lines;
    for (const auto& [name, text] : view_.TakeEvents())
      lines.push_back(name + " " + text);
    return lines;
  }

  Topology heard_;
  MasterView view_{{.name = "m", .servers = {{"a", 1}}, .quorum = 2}};
};

TEST_F(MasterViewTest, AFailoverIsToldInRedisWords) {
  Form();
  Hear("a", 1, "abc", "a");
  EXPECT_EQ(view_.Summary(),
            "name=m,status=odown,address=a:1,slaves=2,sentinels=1");
  view_.OnServerEvent({"+vote-for-leader", "b 2"});
  view_.OnServerEvent(
      {"+selected-replica", "replica b b 10001 @ a a 10001 ..."});
  Hear("b", 2, "abc", "a");
  Answer(Info("b", "slave"));  // not caught up yet
  EXPECT_EQ(Master(), "");
  Answer(Info("b", "master"));
  EXPECT_EQ(Master(), "b");
  Hear("b", 2, "abc");
  EXPECT_THAT(
      Events(),
      ElementsAre("+sdown master m a 1", "+odown master m a 1 #quorum 2/2",
                  "+selected-slave slave b:1 b 1 @ m a 1", "+new-epoch 2",
                  "+switch-master m a 1 b 1", "-sdown slave a:1 a 1 @ m b 1"));
}

TEST_F(MasterViewTest, WhileThereIsNoMasterTheLastOneIsNamed) {
  const auto named = [](const std::string& host) {
    return "*2\r\n$1\r\n" + host + "\r\n$1\r\n1\r\n";
  };
  EXPECT_EQ(AddressReply(), named("a"));  // that of the file
  Form();
  Hear("b", 2, "abc", "a");
  EXPECT_EQ(AddressReply(), named("a"));
  Answer(Info("b", "master"));
  Hear("", 0, "abc", "ab");
  EXPECT_EQ(Master(), "");
  EXPECT_EQ(AddressReply(), named("b"));
}

TEST_F(MasterViewTest, AnAnswerFromBeforeTheMastersDeathConfirmsNothing) {
  Form();
  const uint64_t asked = view_.generation();
  Hear("a", 1, "abc", "a");
  Hear("a", 1, "abc");
  view_.OnInfo("a", Info("a", "master"), asked, {});
  EXPECT_EQ(Master(), "");
}

TEST_F(MasterViewTest, AMasterThatReturnsEmptyAndAloneIsNeverAnnounced) {
  Form();
  Hear("a", 1, "abc", "a");
  Hear("a", 1, "a");
  Answer(Info("a", "master", /*stray=*/true));
  EXPECT_EQ(Master(), "");
  std::string reply;
  Reply out(reply, 2);
  view_.WriteMaster(out, {});
  EXPECT_THAT(reply, HasSubstr("s_down,master"));
  EXPECT_THAT(AddressReply(), StartsWith("-MASTERDOWN"));

  view_.Reset();  // the operator says that the others are gone
  Answer(Info("a", "master", /*stray=*/true));
  EXPECT_EQ(Master(), "a");
}

TEST_F(MasterViewTest, ANewSentinelLeavesAStraysGroupTimeToClaimIt) {
  Hear("a", 1, "a");
  Answer(Info("a", "master", /*stray=*/true, /*uptime=*/1));
  EXPECT_EQ(Master(), "");
  Answer(Info("a", "master", /*stray=*/true, /*uptime=*/3));
  EXPECT_EQ(Master(), "a");
}

TEST_F(MasterViewTest, TheQuorumCheckIsOkOnlyIfAFailoverWouldSucceed) {
  Form();
  const struct {
    std::string nodes, down, wiped, reply;
  } cases[] = {
      {"abc", "", "", "+OK 3 usable"},
      {"abc", "c", "", "-NOQUORUM 2 usable"},
      {"abc", "", "c", "-NOQUORUM 2 usable"},
      {"abc", "", "bc", "-NOQUORUM 1 usable"},
      {"ab", "", "", "-NOQUORUM 2 usable"},
      {"abcde", "e", "", "+OK 4 usable"},
      {"abcde", "e", "d", "-NOQUORUM 3 usable"},
      {"abc", "a", "", "-NOQUORUM 2 usable"},
  };
  for (const auto& [nodes, down, wiped, reply] : cases) {
    Hear("a", 1, nodes, down, wiped);
    EXPECT_THAT(QuorumCheck(), StartsWith(reply))
        << nodes << " " << down << " " << wiped;
  }
}

TEST_F(MasterViewTest,
       AFailoverNeedsTheQuorumASuccessorAndLinksBetweenReplicas) {
  Form();
  heard_.nodes[2].sdown_count = 1;
  view_.OnTopology(heard_);
  EXPECT_THAT(QuorumCheck(), HasSubstr("needs 2 replicas"));
  Hear("a", 1, "abcde", "e");
  view_.config().quorum = 4;
  EXPECT_THAT(QuorumCheck(), HasSubstr("needs 4 replicas"));
  Hear("a", 1, "abc");
  Answer(Info("c", "slave"));
  Answer(ServerInfo("node_id:b\r\nslave_priority:0\r\n"));
  EXPECT_THAT(QuorumCheck(), HasSubstr("replica-priority"));
}

TEST_F(MasterViewTest, ASentinelThatRestartsIsCountedOnce) {
  const absl::Time t = absl::UnixEpoch();
  view_.OnSentinel("1", {"s", 1}, t);
  view_.OnSentinel("2", {"s", 1}, t + absl::Seconds(1));
  view_.OnSentinel("1", {"s", 1}, t);
  EXPECT_THAT(view_.Summary(), HasSubstr("sentinels=2"));
  EXPECT_FALSE(view_.IsLeader("3"));
  view_.Tick(t + absl::Minutes(1));
  EXPECT_EQ(Events().back(), "+sdown sentinel 2 s 1 @ m a 1");
  EXPECT_TRUE(view_.IsLeader("3"));
}

}  // namespace
}  // namespace vigil::redis::master_view_test
