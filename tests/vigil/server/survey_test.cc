// What vigil-cli and the status page make of the answers of a group's nodes.
#include "vigil/internal/dashboard/survey.h"

#include <gmock/gmock.h>
#include <google/protobuf/struct.pb.h>
#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/message_differencer.h>
#include <gtest/gtest.h>

#include "vigil/internal/dashboard/remedies.h"
#include "vigil/internal/dashboard/status_page.h"

namespace vigil::dashboard {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

NodeStatus MasterNamed(const std::string& name, const std::string& peer) {
  NodeStatus status;
  status.server.node_id = status.role.master = name;
  status.role.role = NodeRole::kMaster;
  status.formed = status.accepts_writes = true;
  status.peers.emplace_back().name = peer;
  return status;
}

TEST(Survey, ASecondMasterIsNotOkWhileItTakesWrites) {
  Survey survey(MasterNamed("a", "b"));
  NodeStatus& b = *(survey.nodes["b"] = MasterNamed("b", "a"));
  EXPECT_THAT(survey.Rivals(), ElementsAre("b"));
  EXPECT_EQ(survey.StateOf(*survey.topology.Find("a")), "ok");
  EXPECT_EQ(survey.StateOf(*survey.topology.Find("b")), "second master");
  EXPECT_THAT(survey.Remarks(), Contains(HasSubstr("TWO MASTERS")));
  b.accepts_writes = false;
  EXPECT_THAT(survey.Rivals(), IsEmpty());
}

TEST(Survey, SaysWhichNodesRefuseReads) {
  Survey survey(MasterNamed("a", "b"));
  NodeStatus& a = *survey.nodes.at("a");
  a.accepts_writes = false;
  (survey.nodes["b"] = NodeStatus{})->refuses_reads = true;
  EXPECT_THAT(survey.Remarks(), ElementsAre(HasSubstr("b: refuses plain reads")));
  EXPECT_EQ(survey.Refused(), "writes");
  a.refuses_reads = true;
  EXPECT_EQ(survey.Refused(), "writes or reads");
}

TEST(Survey, SaysWhoHoldsBackAnUpgrade) {
  Survey survey(MasterNamed("a", "b"));
  NodeStatus& a = *survey.nodes.at("a");
  a.protocol = 6;
  EXPECT_EQ(survey.Protocol(), "The group uses protocol 6.");
  (survey.nodes["b"] = NodeStatus{})->newest_protocol = 7;
  EXPECT_THAT(survey.Protocol(), HasSubstr("'a' runs an older version"));
  a.newest_protocol = 7;
  a.upgrade_holds = {{"b", UpgradeHold::Cause::kRollbackWindow, absl::Hours(1)},
                     {"c", UpgradeHold::Cause::kNotConnected}};
  EXPECT_EQ(survey.Protocol(),
            "The group uses protocol 6, and admits the previous version. Protocol "
            "7 waits because: 'b' allows a roll-back for another 1h; 'c' is "
            "not connected to the master");
}

TEST(Survey, AGroupWhoseMasterHasAFullDiskTakesNoWrites) {
  NodeStatus a = MasterNamed("a", "b");
  a.peers.clear();
  EXPECT_EQ(Survey(a).unavailable_reason(), "");
  a.health = absl::ResourceExhaustedError("the disk is full");
  a.accepts_writes = false;
  const Survey survey(a);
  EXPECT_EQ(survey.unavailable_reason(), "a: the disk is full");
  EXPECT_EQ(survey.Refused(), "writes");
  EXPECT_THAT(survey.Advice(), HasSubstr("the master a has a full disk"));
  EXPECT_THAT(survey.Remarks(), ElementsAre("a: the disk is full"));
}

TEST(Survey, NobodyIsToldToRecoverCacheNodes) {
  NodeStatus a = MasterNamed("a", "b");
  a.cache_node = true;
  EXPECT_THAT(Remedies(Survey(a)), IsEmpty());
  a.unavailable_reason = "no quorum";
  a.members_version = 1;
  Survey survey(a);
  survey.topology.nodes.back().sdown_count = 1;
  EXPECT_EQ(survey.Advice(),
            "no quorum. CacheNodes that reach each other form a group by themselves.");
  EXPECT_THAT(Remedies(survey), ElementsAre(HasSubstr("peers lists them all")));
}

TEST(Survey, NobodyIsToldToStartANodeThatIsRefused) {
  NodeStatus a = MasterNamed("a", "b");
  a.unavailable_reason = "no quorum";
  a.peers[0].refusal = "it has another secret";
  Survey survey(a);
  survey.topology.nodes[1].sdown_count = 1;
  EXPECT_EQ(survey.StateOf(survey.topology.nodes[1]), "refused");
  EXPECT_EQ(survey.Advice(), "b runs, but is refused: it has another secret.");
  (survey.nodes["b"] = NodeStatus{})->linked = true;
  EXPECT_EQ(survey.RefusalOf("b"), "");
  survey.nodes.erase("b");
  survey.nodes.at("a")->peers[0].refusal.clear();
  EXPECT_THAT(survey.Advice(), HasSubstr("b is down. Start it"));
}

// The master a, and b, which follows it.
Survey GroupOfTwo() {
  NodeStatus a = MasterNamed("a", "b");
  a.lineage = "1";
  a.last_index = 5;
  Survey survey(a);
  NodeStatus& b = *(survey.nodes["b"] = a);
  b.role.role = NodeRole::kReplica;
  b.linked = true;
  return survey;
}

TEST(Survey, SaysWhetherAFailoverNeedsTheMissingSentinels) {
  Survey survey = GroupOfTwo();
  NodeStatus& a = *survey.nodes["a"];
  a.failover_mode = FailoverMode::kAvailable;
  a.witnesses = a.witnesses_needed = 2;
  EXPECT_THAT(survey.Remarks(), IsEmpty());
  a.witnesses = 1;
  EXPECT_THAT(survey.Remarks(), ElementsAre(HasSubstr("not be replaced")));

  survey.topology.nodes.push_back({{"c"}});
  a.peers.emplace_back().name = "c";
  a.failover_mode = FailoverMode::kStrict;
  EXPECT_FALSE(survey.FailoverLacksSentinels());
  a.failover_mode = FailoverMode::kAvailable;
  EXPECT_TRUE(survey.FailoverLacksSentinels());

  for (int i : {1, 2}) survey.topology.nodes[i].kind = MemberKind::kReadReplica;
  EXPECT_THAT(Remedies(survey), ElementsAre(HasSubstr("lost their votes")));
}

TEST(Survey, ShowsTheModeASingleCopyAndOnlySentinelsThatAreReported) {
  NodeStatus a = MasterNamed("a", "b");
  a.server.group = "shop";
  EXPECT_THAT(Survey(a).Redundancy(), ElementsAre(HasSubstr("strict"), HasSubstr("only one copy")));
  a.replicas.emplace_back().linked = true;
  a.witnesses = 3;
  EXPECT_THAT(Survey(a).Redundancy(), ElementsAre(HasSubstr("strict"), HasSubstr("the master: 3")));
}

TEST(Survey, NamesTheNodeAndTheCacheOfUndeliveredInvalidations) {
  Survey survey = GroupOfTwo();
  survey.nodes["b"]->caches = {{.name = "pages", .undelivered_invalidations = 2},
                               {.name = "users"}};
  EXPECT_THAT(survey.Remarks(),
              ElementsAre(HasSubstr("b: the cache 'pages' has undelivered invalidations (2)")));
}

// Matches a JSON object that has `fields`. The order of an object's fields does not matter.
MATCHER_P(HasFields, fields, "") {
  namespace util = google::protobuf::util;
  google::protobuf::Struct all, expected;
  return util::JsonStringToMessage(arg, &all).ok() &&
         util::JsonStringToMessage(std::string("{") + fields + "}", &expected).ok() &&
         std::all_of(expected.fields().begin(), expected.fields().end(), [&](const auto& field) {
           return util::MessageDifferencer::Equals((*all.mutable_fields())[field.first],
                                                   field.second);
         });
}

TEST(StatusPage, HasARowForEachCacheWithTheSumsOfTheNodesThatAnswer) {
  Survey survey = GroupOfTwo();
  CacheStatus users{.name = "users",
                    .hits = 40,
                    .stale_hits = 3,
                    .misses = 7,
                    .loads = 5,
                    .load_errors = 1,
                    .load_time = absl::Milliseconds(20)};
  users.dropped_fills = 2;
  users.misses_expired = 1;
  users.misses_rejected = 5;
  survey.nodes["a"]->stored_caches = survey.nodes["b"]->stored_caches = {{"users", 9, 2048, 3}};
  survey.nodes["a"]->caches = {users};
  survey.nodes["b"]->caches = {{.name = "pages"}, users};
  survey.nodes["c"] = absl::UnavailableError("down");
  StatusPage page([&] { return survey; });
  EXPECT_THAT(page.Answer({.path = "/status.json"}).body,
              HasFields(R"("caches":[{"name":"pages","entries":0,"memory":"0 B","evictions":0,)"
                        R"("hit ratio":"-","hits":0,"stale hits":0,"misses":0,)"
                        R"("causes of misses":"-","loads":0,"mean load time":"-",)"
                        R"("load errors":0,"dropped fills":0},)"
                        R"({"name":"users","entries":9,"memory":"2.0 KiB","evictions":3,)"
                        R"("hit ratio":"86.0 %","hits":80,"stale hits":6,"misses":14,)"
                        R"("causes of misses":"rejected by codec 71 %, expired 14 %",)"
                        R"("loads":10,"mean load time":"4ms",)"
                        R"("load errors":2,"dropped fills":4}])"));
}

TEST(Remedies, EachStateThatNeedsAnOperatorNamesItsCommand) {
  using Node = NodeStatus&;
  // clang-format off
  const std::pair<const char*, void (*)(Node, Node)> states[] = {
      {"`vigil-cli recover`", [](Node a, Node b) { a.unavailable_reason = "no quorum", b.formed = false; }},
      {"damaged data_dir, run `mv", [](Node a, Node b) { a.unavailable_reason = "no quorum", b.linked = false; }},
      {"`vigil-cli member add NAME`", [](Node a, Node) { a.unavailable_reason = "too few replicas"; }},
      {"`vigil-cli config set priority", [](Node a, Node) { a.unavailable_reason = "interim", a.role = {}, a.candidates = {{"a"}}; }},
      {"`vigil-cli dropped`", [](Node, Node b) { b.role.role = NodeRole::kMaster; }},
      {"Decide which data to keep", [](Node, Node b) { b.role.role = NodeRole::kMaster, b.lineage = "other"; }},
      {"`vigil-cli del", [](Node, Node b) { b.health = absl::ResourceExhaustedError("full"); }},
      {"restart its process", [](Node, Node b) { b.health = absl::InternalError("I/O error"); }},
      {"restart its process", [](Node a, Node) { a.health = absl::InternalError("I/O error"); }},
      {"`vigil-cli member add b`", [](Node, Node b) { b.retired = true; }},
      {"stop b, run `mv", [](Node, Node b) { b.lineage = "2"; }},
      {"`REPLICAOF NO ONE`", [](Node, Node b) { b.lineage = "2"; }},
      {"Correct its options", [](Node a, Node b) { a.peers[0].refusal = "another secret", b.linked = false; }},
      {"`vigil-cli member move b", [](Node, Node b) { b.refusal = "another address", b.linked = false; }},
      {"a: send `REPLICAOF`", [](Node a, Node) { a.alarm = "send `REPLICAOF`"; }},
      {"`vigil-cli failover`, then stop a", [](Node a, Node) { a.last_check = {3, {{"a", true, true}}}; }}};
  // clang-format on
  EXPECT_THAT(Remedies(GroupOfTwo()), IsEmpty());
  for (const auto& [command, enter] : states) {
    Survey survey = GroupOfTwo();
    enter(*survey.nodes["a"], *survey.nodes["b"]);
    EXPECT_THAT(Remedies(survey), Contains(HasSubstr(command)));
  }
}

TEST(Remedies, NoDataAreGivenUpForAFormerMasterThatHasReturnedEmpty) {
  Survey survey = GroupOfTwo();
  survey.nodes["a"] = NodeStatus{};
  survey.nodes["a"]->unavailable_reason = "no quorum";
  EXPECT_THAT(Remedies(survey), ::testing::Each(::testing::Not(HasSubstr("stop b"))));
}

TEST(Remedies, AnUnavailableNodeNeedsARemedyButADownNodeDoesNot) {
  Survey survey = GroupOfTwo();
  survey.nodes["b"]->unavailable_reason = "it hangs";
  EXPECT_THAT(Remedies(survey), ElementsAre(HasSubstr("restart its process")));
  EXPECT_THAT(survey.Remarks(), ElementsAre("b: it hangs"));
  survey.nodes["b"] = absl::UnavailableError("down");
  EXPECT_THAT(Remedies(survey), IsEmpty());
}

}  // namespace
}  // namespace vigil::dashboard
