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
    WitnessReport report{master, epoch};
    for (const char letter : nodes) {
      const auto is_in = [&](const std::string& set) { return set.find(letter) != set.npos; };
      const std::string name(1, letter);
      report.nodes.push_back({name, name + ":1",
                              is_in(wiped) ? MemberKind::kReadReplica : MemberKind::kMember,
                              is_in(down), !is_in(down + wiped + "c")});
    }
    view_.OnReport(report, {});
  }
  void Answer(const std::string& name, const std::string& more = "") {
    view_.OnInfo(name, ServerInfo("node_id:" + name + "\r\n" + more), {});
  }
  void Form() {
    Hear("a", 1, "abc");
    Answer("a");
    Answer("b");
    ASSERT_EQ(Master(), "a");
    view_.TakeEvents();
  }
  std::string Master() const { return view_.master().value_or(Endpoint{}).host; }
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
    for (const auto& [name, text] : view_.TakeEvents()) lines.push_back(name + " " + text);
    return lines;
  }

  MasterView view_{{.name = "m", .servers = {{"a", 1}}, .quorum = 2}};
};

TEST_F(MasterViewTest, AFailoverIsAnnouncedWithRedisEventNames) {
  Form();
  Hear("", 1, "abc", "a");
  view_.OnServerEvent({"+odown", "master a ..."});
  EXPECT_EQ(view_.Summary(), "name=m,status=odown,address=a:1,slaves=2,sentinels=1");
  view_.OnServerEvent({"+vote-for-leader", "b 2"});
  view_.OnServerEvent({"+selected-replica", "replica b b 10001 @ a a 10001 ..."});
  EXPECT_EQ(Master(), "");
  Hear("b", 2, "abc", "a");
  EXPECT_EQ(Master(), "b");
  Hear("b", 2, "abc");
  EXPECT_THAT(Events(), ElementsAre("+sdown master m a 1", "+odown master m a 1 #quorum 2/2",
                                    "+selected-slave slave b:1 b 1 @ m a 1", "+new-epoch 2",
                                    "+switch-master m a 1 b 1", "-sdown slave a:1 a 1 @ m b 1"));
}

TEST_F(MasterViewTest, AReplicaThatIsNotAnnouncedIsNotListed) {
  Form();
  Answer("b", "replica_announced:0\r\n");
  std::string reply;
  Reply out(reply, 2);
  view_.WriteReplicas(out, {});
  EXPECT_TRUE(reply.starts_with("*1\r\n")) << reply;
  EXPECT_EQ(reply.find("b:1"), reply.npos);
}

TEST_F(MasterViewTest, WhileThereIsNoMasterTheLastOneIsNamed) {
  const auto named = [](const std::string& host) {
    return "*2\r\n$1\r\n" + host + "\r\n$1\r\n1\r\n";
  };
  EXPECT_EQ(AddressReply(), named("a"));  // that of the file
  Form();
  Hear("", 1, "abc", "a");
  EXPECT_EQ(AddressReply(), named("a"));
  Hear("b", 2, "abc", "a");
  Hear("", 0, "abc", "ab");
  EXPECT_EQ(Master(), "");
  EXPECT_EQ(AddressReply(), named("b"));
}

TEST_F(MasterViewTest, ALoneMastersFormerGroupHasTimeToClaimIt) {
  Hear("a", 1, "a");
  Answer("a", "uptime_in_seconds:1");
  EXPECT_EQ(Master(), "");
  Answer("a", "uptime_in_seconds:3");
  EXPECT_EQ(Master(), "a");
}

TEST_F(MasterViewTest, AServerThatHasLeftIsWatchedUntilAReset) {
  Form();
  Hear("b", 2, "bc");
  EXPECT_THAT(view_.Seeds(), ElementsAre("b:1", "c:1", "a:1"));
  view_.Reset({});
  Hear("", 0, "bc", "b");  // the new witness' first answer
  EXPECT_THAT(view_.Seeds(), ElementsAre("b:1", "c:1"));
  EXPECT_EQ(Master(), "b");
}

TEST_F(MasterViewTest, ClientsGetTheSpellingOfTheFile) {
  view_.OnFound("x:1", {"a", 1});
  Hear("x", 1, "xb");
  Answer("x");
  EXPECT_EQ(Master(), "a");
  EXPECT_THAT(view_.Seeds(), ElementsAre("x:1", "b:1"));
}

TEST_F(MasterViewTest, TheLabelOfAFormerAddressIsIgnored) {
  Form();
  view_.OnTopology(
      {.nodes = {{{.name = "b", .address = "b:1", .labels = {{"redis", "old:1"}}}, {}}}});
  Hear("b", 2, "abc");
  EXPECT_EQ(Master(), "b");
}

TEST_F(MasterViewTest, TheQuorumCheckIsOkOnlyIfAFailoverWouldSucceed) {
  Form();
  EXPECT_THAT(QuorumCheck(), StartsWith("-NOQUORUM 1 usable"));
  view_.OnSentinel("1", {"s", 1}, {});
  const struct {
    std::string nodes, down, wiped;
    bool strict, available;
  } cases[] = {
      {"abc", "", "", true, true},     {"abc", "c", "", false, true},
      {"abc", "b", "", false, false},  {"abc", "", "c", false, true},
      {"abc", "", "bc", false, false}, {"ab", "", "", true, true},
      {"abcde", "e", "", true, true},  {"abcde", "e", "d", false, true},
  };
  for (const auto& [nodes, down, wiped, strict, available] : cases) {
    SCOPED_TRACE(nodes + " " + down + " " + wiped);
    Hear("a", 1, nodes, down, wiped);
    std::string members;
    for (const char letter : nodes)
      absl::StrAppend(&members, "group_member", letter - 'a', ":name=,address=,kind=member\r\n");
    Answer("b", members);
    EXPECT_THAT(QuorumCheck(), StartsWith(strict ? "+OK 2" : "-NOQUORUM"));
    Answer("b", members + "failover_mode:available");
    EXPECT_THAT(QuorumCheck(), StartsWith(available ? "+OK 2" : "-NOQUORUM"));
  }
}

TEST_F(MasterViewTest, ASentinelThatRestartsIsCountedOnce) {
  const absl::Time t = absl::UnixEpoch();
  view_.OnSentinel("1", {"s", 1}, t);
  view_.OnSentinel("2", {"s", 1}, t + absl::Seconds(1));
  view_.OnSentinel("1", {"s", 1}, t);
  EXPECT_THAT(view_.Summary(), HasSubstr("sentinels=2"));
  view_.Tick(t + absl::Minutes(1));
  EXPECT_EQ(Events().back(), "+sdown sentinel 2 s 1 @ m a 1");
}

// a is a Redis, and b a vigil-server that follows it.
class MasterViewOfRedis : public MasterViewTest {
 protected:
  MasterViewOfRedis() {
    view_.OnRedisFound();
    Survey(kRedis, kFollower);
  }
  // Empty: no answer.
  void Survey(const std::string& a, const std::string& b, const std::string& hello = "") {
    RedisSurvey survey{.hellos = {hello}};
    if (!a.empty()) survey.answers.emplace_back(a_, ServerInfo(a));
    if (!b.empty()) survey.answers.emplace_back(Endpoint{"b", 1}, ServerInfo(b));
    view_.OnSurvey(survey, now_ += absl::Minutes(1));
  }

  const std::string kRedis = "run_id:1\r\nrole:master\r\nslave0:ip=b,port=1";
  const std::string kFollower = "address:b:1\r\nrole:slave\r\nredis_source:a:1";
  const std::string kPromoted = "address:b:1\r\nrole:master";
  const Endpoint a_ = view_.last_master();
  absl::Time now_;
};

TEST_F(MasterViewOfRedis, ARedisMasterIsReportedWithItsReplicasButNotReplaced) {
  EXPECT_THAT(view_.Summary(), HasSubstr("status=ok,address=a:1,slaves=1"));
  EXPECT_THAT(view_.config().servers, ElementsAre(a_, Endpoint{"b", 1}));
  EXPECT_THAT(view_.WhyNoSuccessor(), HasSubstr("is a Redis"));
  Survey("", kFollower);
  EXPECT_THAT(view_.Summary(), HasSubstr("status=sdown,address=a:1"));
}

TEST_F(MasterViewOfRedis, APromotionCountsWhenASentinelOfRedisAnnouncesIt) {
  Survey(kRedis, kPromoted, "s,2,id,1,other,b,1,1");
  EXPECT_EQ(Master(), "a");
  Events();
  Survey(kRedis, kFollower, "s,2,id,2,m,b,1,2");
  EXPECT_THAT(Events(), ElementsAre("+switch-master m a 1 b 1"));
  Survey(kRedis, "", "s,2,id,1,m,a,1,1");
  EXPECT_EQ(view_.last_master().host, "b");
  Survey(kRedis, kPromoted);
  EXPECT_FALSE(view_.watches_redis());
  EXPECT_THAT(view_.Seeds(), ElementsAre("b:1"));
}

TEST_F(MasterViewOfRedis, AnUnannouncedPromotionCountsOnceTheRedisMasterIsGone) {
  const MasterView before = view_;
  for (const char* a : {"", "run_id:1\r\nrole:slave", "run_id:2\r\nrole:master\r\naddress:a:1"}) {
    view_ = before;
    Survey(a, kPromoted);
    EXPECT_EQ(view_.last_master().host, "b") << a;
  }
}

}  // namespace
}  // namespace vigil::redis::master_view_test
