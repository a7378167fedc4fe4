#include "vigil/internal/client/group_view.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "replication/protocol/version.h"

namespace vigil {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;

// Members a, b and c, at "a:1", "b:1" and "c:1".
class GroupViewTest : public testing::Test {
 protected:
  static admin::NodeReport ReportOf(const std::string& name, const std::string& master,
                                    uint64_t epoch) {
    return {.group = "shop",
            .name = name,
            .address = name + ":1",
            .master = master,
            .master_address = master.empty() ? "" : master + ":1",
            .epoch = epoch,
            .members = {{"a", "a:1"}, {"b", "b:1"}, {"c", "c:1"}},
            .members_version = 1,
            .leads = name == master,
            .protocol = replication::kProtocol};
  }
  void Says(const std::string& name, const std::string& master, uint64_t epoch) {
    EXPECT_TRUE(view_.OnReport(name + ":1", ReportOf(name, master, epoch)));
  }
  void Fails(const std::string& name) {
    view_.OnFailure(name + ":1", absl::UnavailableError("silent"));
  }
  std::string Chosen(const CallTarget& target = {}) const {
    const GroupView::Choice choice = view_.Choose(target);
    return choice.address.value_or(choice.worth_waiting ? "wait" : "fail");
  }

  GroupView view_{{"b:1"}, ""};
};

TEST_F(GroupViewTest, OneAddressLeadsToTheMaster) {
  EXPECT_EQ(Chosen(), "wait");
  Says("b", "a", 1);
  EXPECT_THAT(view_.addresses(), ElementsAre("a:1", "b:1", "c:1"));
  EXPECT_EQ(view_.route()->address, "a:1");
  EXPECT_EQ(Chosen(), "wait");
  EXPECT_EQ(Chosen({.or_any = true}), "b:1");
  Says("a", "a", 1);
  EXPECT_EQ(Chosen(), "a:1");
  EXPECT_EQ(Chosen({.or_any = true}), "a:1");
}

TEST_F(GroupViewTest, ANamedNodeIsWaitedForOnlyUntilItHasFailed) {
  Says("b", "a", 1);
  EXPECT_EQ(Chosen({"c"}), "wait");
  Fails("c");
  EXPECT_EQ(Chosen({"c"}), "fail");
  EXPECT_TRUE(absl::IsNotFound(view_.Choose({"d"}).address.status()));
}

TEST_F(GroupViewTest, AnOldMasterDoesNotComeBack) {
  Says("b", "a", 1);
  Says("a", "a", 1);
  Says("b", "b", 2);
  EXPECT_EQ(Chosen(), "b:1");
  Fails("b");
  Says("a", "a", 1);
  EXPECT_EQ(view_.topology().master, "b");
  EXPECT_EQ(Chosen(), "wait");
}

TEST_F(GroupViewTest, AMasterThatReturnsEmptyIsNotRead) {
  Says("b", "a", 1);
  admin::NodeReport empty = ReportOf("a", "", 0);
  empty.members_version = 0;
  view_.OnReport("a:1", empty);
  EXPECT_EQ(Chosen(), "wait");
  EXPECT_EQ(Chosen({.or_any = true}), "b:1");
  EXPECT_EQ(Chosen({"a"}), "a:1");
}

TEST_F(GroupViewTest, AGroupThatBeginsAgainIsFollowedOnceAMajoritySaysSo) {
  Says("b", "b", 9);
  Fails("b");
  Says("a", "a", 1);
  EXPECT_EQ(view_.topology().master, "b");
  Says("c", "a", 1);
  EXPECT_EQ(view_.topology().master, "a");
}

TEST_F(GroupViewTest, ARemovedMemberIsAskedNoMore) {
  Says("b", "b", 1);
  admin::NodeReport report = ReportOf("b", "b", 1);
  report.members.pop_back();
  view_.OnReport("b:1", report);
  EXPECT_THAT(view_.addresses(), ElementsAre("a:1", "b:1"));
}

TEST_F(GroupViewTest, ANodeOfAnUnsupportedVersionIsRefused) {
  Says("b", "a", 1);
  admin::NodeReport report = ReportOf("c", "c", 7);
  report.protocol = 6;
  EXPECT_FALSE(view_.OnReport("c:1", report));
  EXPECT_THAT(view_.Choose({"c"}).address.status().ToString(),
              HasSubstr("protocol 6 does not work with"));
}

TEST_F(GroupViewTest, ANodeOfAnotherGroupIsIgnored) {
  Says("b", "a", 1);
  admin::NodeReport report = ReportOf("c", "c", 7);
  report.group = "other";
  EXPECT_FALSE(view_.OnReport("c:1", report));
  const Topology topology = view_.topology();
  EXPECT_EQ(topology.master, "a");
  EXPECT_THAT(std::string(topology.Find("c")->reachable.message()), HasSubstr("'other'"));
}

TEST_F(GroupViewTest, OnlyNodesThatAnswerCountAsSeeingAPeerDown) {
  for (const char* name : {"b", "c"}) {
    admin::NodeReport report = ReportOf(name, "a", 1);
    report.sdown = {"a"};
    view_.OnReport(report.address, report);
  }
  EXPECT_EQ(view_.topology().Find("a")->sdown_count, 2);
  Fails("c");
  EXPECT_EQ(view_.topology().Find("a")->sdown_count, 1);
}

TEST_F(GroupViewTest, ANodeIsReadyOnlyUnderThePresentMaster) {
  const auto ready = [&](const std::string& master, uint64_t epoch) {
    admin::NodeReport report = ReportOf("c", master, epoch);
    report.ready = true;
    view_.OnReport("c:1", report);
    return view_.topology().Find("c")->ready;
  };
  Says("b", "b", 2);
  Says("c", "b", 2);  // it follows, but has lost its identity
  const Topology before = view_.topology();
  EXPECT_FALSE(before.Find("c")->ready);
  EXPECT_FALSE(ready("c", 1));
  EXPECT_TRUE(ready("b", 2));
  EXPECT_TRUE(Differs(before, view_.topology()));
  Fails("c");
  EXPECT_FALSE(view_.topology().Find("c")->ready);
}

TEST_F(GroupViewTest, AMasterBehindATunnelIsUsedThere) {
  GroupView view({"localhost:9"}, "shop");
  view.OnReport("localhost:9", ReportOf("a", "a", 1));
  EXPECT_EQ(view.route()->address, "localhost:9");
}

TEST_F(GroupViewTest, TheMasterSaysWhetherTheGroupRefusesQuorumAcks) {
  EXPECT_FALSE(view_.refuses_quorum_acks());
  admin::NodeReport replica = ReportOf("b", "a", 1);
  replica.refuses_quorum_acks = true;
  view_.OnReport("b:1", replica);
  EXPECT_TRUE(view_.refuses_quorum_acks()) << "only b has answered";
  Says("a", "a", 1);
  EXPECT_FALSE(view_.refuses_quorum_acks());
  Fails("a");
  EXPECT_FALSE(view_.refuses_quorum_acks()) << "a's last report stays";
  admin::NodeReport promoted = ReportOf("b", "b", 2);
  promoted.refuses_quorum_acks = true;
  view_.OnReport("b:1", promoted);
  EXPECT_TRUE(view_.refuses_quorum_acks());
}

TEST_F(GroupViewTest, AQuorumIsNotLackingBeforeEveryAddressHasBeenTried) {
  EXPECT_FALSE(view_.lacks_quorum());
  view_.OnFailure("b:1", absl::UnavailableError("resolving"),
                  /*tentative=*/true);
  EXPECT_FALSE(view_.lacks_quorum());
  Fails("b");
  EXPECT_TRUE(view_.lacks_quorum());
  Says("b", "a", 1);
  Fails("a");
  EXPECT_FALSE(view_.lacks_quorum()) << "c has not been tried";
  Fails("c");
  EXPECT_TRUE(view_.lacks_quorum());
}

TEST_F(GroupViewTest, AQuorumIsNotLackingWhileAMajorityCanElectAMaster) {
  Says("b", "a", 1);
  Says("c", "a", 1);
  Fails("a");
  EXPECT_FALSE(view_.lacks_quorum());
  Fails("c");
  EXPECT_TRUE(view_.lacks_quorum());
}

TEST_F(GroupViewTest, AReadReplicaDoesNotCountTowardsAQuorum) {
  for (const char* name : {"b", "c"}) {
    admin::NodeReport report = ReportOf(name, "a", 1);
    report.members.back().kind = MemberKind::kReadReplica;
    view_.OnReport(report.address, report);
  }
  Fails("a");
  EXPECT_TRUE(view_.lacks_quorum());
}

TEST_F(GroupViewTest, AMasterThatAloneAnswersSaysWhetherItHasAQuorum) {
  Says("b", "b", 1);
  Fails("a");
  Fails("c");
  EXPECT_FALSE(view_.lacks_quorum());
  admin::NodeReport report = ReportOf("b", "b", 1);
  report.unavailable_reason = "no quorum";
  view_.OnReport("b:1", report);
  EXPECT_TRUE(view_.lacks_quorum());
}

TEST_F(GroupViewTest, AGroupWithoutQuorumAcksNeedsOnlyItsMaster) {
  const auto answers = [&](const std::string& name) {
    admin::NodeReport report = ReportOf(name, "a", 1);
    report.refuses_quorum_acks = true;
    report.unavailable_reason = "no quorum";
    view_.OnReport(report.address, report);
  };
  answers("b");
  answers("c");
  Fails("a");
  EXPECT_TRUE(view_.lacks_quorum());
  answers("a");
  Fails("b");
  Fails("c");
  EXPECT_FALSE(view_.lacks_quorum());
}

TEST_F(GroupViewTest, TheNameOfAnOrdinaryNodeIsNotListed) {
  Says("b", "a", 1);
  view_.ListSeeds([](const std::string&) { return std::vector<std::string>{"x:1"}; });
  EXPECT_THAT(view_.addresses(), ElementsAre("a:1", "b:1", "c:1"));
}

// CacheNodes behind the name "shop". Each node's address is its name.
class CacheNodesViewTest : public testing::Test {
 protected:
  // The first of `members` is the master.
  void Says(const std::string& address, const std::string& name,
            const std::vector<std::string>& members, uint64_t epoch) {
    admin::NodeReport report{
        .name = name, .epoch = epoch, .protocol = replication::kProtocol, .cache_node = true};
    for (const std::string& member : members) report.members.push_back({member, member});
    if (!members.empty()) report.master = report.master_address = members.front();
    EXPECT_TRUE(view_.OnReport(address, report)) << address << " is not polled";
  }
  void Lists(const std::vector<std::string>& addresses) {
    view_.ListSeeds([&](const std::string&) { return addresses; });
  }

  GroupView view_{{"shop"}, ""};
};

TEST_F(CacheNodesViewTest, ANewGroupAtNewAddressesIsFollowedDespiteItsLowerEpoch) {
  Says("shop", "a", {"a"}, 9);
  Says("a", "a", {"a"}, 9);
  view_.OnFailure("a", absl::UnavailableError("silent"));
  Says("shop", "y", {"x", "y", "z"}, 1);
  EXPECT_EQ(view_.route()->address, "a");
  Says("x", "x", {"x", "y", "z"}, 1);
  EXPECT_EQ(view_.route()->address, "x");
  EXPECT_THAT(view_.addresses(), ElementsAre("shop", "x", "y", "z"));
}

TEST_F(CacheNodesViewTest, AListedStrangerDoesNotHideTheGroup) {
  view_.OnFailure("shop", absl::UnauthenticatedError("another secret"));
  Lists({"a", "b"});
  Says("b", "b", {"b"}, 1);
  EXPECT_EQ(view_.route()->address, "b");
}

TEST_F(CacheNodesViewTest, ANodeWithoutAGroupDoesNotHideTheGroup) {
  Says("shop", "a", {}, 0);
  Lists({"a", "b"});
  EXPECT_TRUE(view_.seeks_group());
  EXPECT_FALSE(view_.asked_all());
  Says("b", "b", {"b"}, 1);
  EXPECT_FALSE(view_.seeks_group());
  EXPECT_EQ(view_.route()->address, "b");
  Lists({"b"});
  EXPECT_THAT(view_.addresses(), ElementsAre("b", "shop"));
}

}  // namespace
}  // namespace vigil
