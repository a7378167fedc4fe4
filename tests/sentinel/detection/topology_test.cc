#include "sentinel/detection/topology.h"

#include "gtest/gtest.h"
#include "tests/sentinel/fixtures.h"

namespace vigil::sentinel {
namespace {

constexpr Epoch kThree{3, {12}};

class TopologyTest : public testing::Test {
 protected:
  Topology::News Learn(const replication::MemberView& view) {
    return topology_.Learn(*topology_.Find(view.name), view, At(1));
  }
  std::string Standing() {
    const Instance* master = topology_.StandingMaster();
    return master == nullptr ? "none" : master->name;
  }

  Topology topology_{OptionsFor("a"), At(0)};
};

TEST_F(TopologyTest, AMasterStandsUnlessAReachableMemberPromisedMore) {
  Learn(Formed("a", {kOne, 5}));
  Learn(Master("b", kOne));
  Learn(Formed("c", {kOne, 5}));
  EXPECT_EQ(Standing(), "b");

  Learn(Fenced(Formed("c", {kOne, 5}), kTwo));
  EXPECT_EQ(Standing(), "none");
  EXPECT_TRUE(topology_.PromiseIsUnused());

  topology_.Find("c")->sdown = true;
  EXPECT_EQ(Standing(), "b") << "nobody waits for the promise of one that is away";
  EXPECT_FALSE(topology_.PromiseIsUnused());
}

// "b" has lost its directory, and none of the nodes that it joins knows the members.
TEST_F(TopologyTest, AForcedRecoveryTellsAWipedMemberWhoTheMembersAre) {
  Options joins = OptionsFor("b");
  joins.members.clear();
  joins.join = {AddressOf("c")};
  joins.address = AddressOf("b");
  joins.id = NodeId{99};
  replication::MemberView empty = Empty("b");
  empty.id = joins.id;
  empty.configuration = {};
  Topology wiped(joins, At(0));
  wiped.Learn(wiped.own(), empty, At(1));
  Learn(Formed("a", {kOne, 5}));
  Learn(empty);

  const Instance& b = *topology_.Find("b");
  EXPECT_FALSE(topology_.IntroductionFor(b, /*recovers=*/false).has_value());
  const auto introduction = topology_.IntroductionFor(b, /*recovers=*/true);
  ASSERT_TRUE(introduction.has_value());
  EXPECT_TRUE(wiped.IsMeantBy(*introduction));
}

// It took part in the founding, and has no record yet.
TEST(Topology, AVoterOfAStrictGroupHoldsNoUncleanElectionForItsTakeovers) {
  Options options = OptionsFor("a");
  options.takeover_after = absl::Seconds(1);
  Topology topology(options, At(0));
  EXPECT_TRUE(topology.prefers_availability());
  replication::MemberView master = Master("b", kOne);
  master.configuration.policy = replication::Policy{.mode = replication::Mode::kStrict};
  topology.Learn(*topology.Find("b"), master, At(1));
  EXPECT_FALSE(topology.prefers_availability());
}

// It promised epoch 2 in a failover that failed, and was then removed.
TEST_F(TopologyTest, AJoiningNodeThatPromisedMoreIsWaitedForWhileItAsks) {
  Learn(Formed("a", {kOne, 5}));
  Learn(Master("b", kOne));
  topology_.RecordJoinerPromise(kTwo, At(1));
  EXPECT_EQ(Standing(), "none");
  topology_.FollowConfiguration(At(2));
  EXPECT_EQ(Standing(), "none");
  topology_.FollowConfiguration(At(1000));
  EXPECT_EQ(Standing(), "b");

  topology_.RecordJoinerPromise(kTwo, At(1000));
  Learn(Master("c", kThree));
  EXPECT_EQ(Standing(), "c") << "the newcomer can follow this one";
}

TEST_F(TopologyTest, OnlyAJoiningNodeThatTheMasterIsTooOldForWaits) {
  Learn(Master("b", kOne));
  Learn(Fenced(Formed("a", {kOne, 5}), kTwo));
  EXPECT_EQ(topology_.AwaitedEpoch(), Epoch{}) << "a member";

  replication::MemberView master = Master("b", kOne, 9);
  master.configuration = Recorded({"b", "c"});
  ++master.configuration.version;
  Learn(master);
  EXPECT_EQ(topology_.AwaitedEpoch(), kTwo);

  master = Master("b", kThree, 10);
  master.configuration = Recorded({"b", "c"});
  Learn(master);
  EXPECT_EQ(topology_.AwaitedEpoch(), Epoch{});
}

TEST_F(TopologyTest, AWipedMemberThatTheMasterIsTooOldForWaitsLikeAJoiningNode) {
  Learn(Fenced(Formed("a", {kOne, 5}), kTwo));
  replication::MemberView master = Master("b", kOne, 9);
  master.configuration.members[0].id = NodeId{99};
  Learn(master);
  EXPECT_EQ(topology_.AwaitedEpoch(), kTwo);
}

TEST_F(TopologyTest, TheEpochIsComparedWhole) {
  Learn(Master("b", {2, {11}}));
  Learn(Fenced(Formed("c", {kOne, 5}), {2, {12}}));
  EXPECT_EQ(Standing(), "none");
}

TEST_F(TopologyTest, AMasterThatIsDownOrBrokenDoesNotStand) {
  Learn(Master("b", kOne));
  topology_.Find("b")->sdown = true;
  EXPECT_EQ(Standing(), "none");
  topology_.Find("b")->sdown = false;
  replication::MemberView broken = Master("b", kOne);
  broken.healthy = false;
  Learn(broken);
  EXPECT_EQ(Standing(), "none");
}

TEST_F(TopologyTest, ANameWithoutItsIdentityDoesNotCountOnceTheGroupIsRecorded) {
  const auto wiped = Fenced(Wiped("c"), kThree);
  EXPECT_FALSE(Learn(wiped).identity_lost) << "nothing is recorded yet";
  EXPECT_TRUE(topology_.Counts(*topology_.Find("c")));

  Learn(Master("b", kOne));
  EXPECT_FALSE(topology_.Counts(*topology_.Find("c")));
  EXPECT_EQ(Standing(), "b") << "the promise of a stranger does not count";
  EXPECT_TRUE(Learn(wiped).identity_lost);
  EXPECT_FALSE(Learn(wiped).identity_lost) << "announced once";
}

TEST_F(TopologyTest, TheConfigurationIsThatOfTheGreatestPosition) {
  EXPECT_EQ(topology_.configuration().version, 0u);
  Learn(Formed("b", {kOne, 5}));
  replication::MemberView newer = Formed("c", {kTwo, 3});
  newer.configuration.version = 2;
  Learn(newer);
  EXPECT_EQ(topology_.configuration().version, 2u);

  replication::MemberView own = Formed("a", {kOne, 4});
  own.lineage = {78};
  Learn(own);
  EXPECT_EQ(topology_.configuration().version, 1u)
      << "another lineage says nothing about this group";
}

TEST_F(TopologyTest, TheNewestMasterNeverGoesBack) {
  Learn(Master("b", kTwo));
  EXPECT_EQ(topology_.newest_master(), "b");
  Learn(Master("c", kOne));
  EXPECT_EQ(topology_.newest_master(), "b");
  topology_.Learn({.master_down = true, .epoch = kThree, .master = ""});
  EXPECT_EQ(topology_.newest_master(), "") << "somebody is, but who is not known";
  topology_.Learn({.master_down = true, .epoch = kThree, .master = "c"});
  EXPECT_EQ(topology_.newest_master(), "c");
}

TEST_F(TopologyTest, NoticesRestartsAndRoleChanges) {
  Learn(Formed("b", {kOne, 5}));
  EXPECT_FALSE(Learn(Formed("b", {kOne, 6})).rebooted);
  replication::MemberView again = Master("b", kTwo);
  again.nonce = 2;
  const Topology::News news = Learn(again);
  EXPECT_TRUE(news.rebooted);
  EXPECT_TRUE(news.role_changed);
}

TEST_F(TopologyTest, DescribesAsRedisDoes) {
  EXPECT_EQ(topology_.Describe(*topology_.Find("c")), "replica c 127.0.0.1 7003");
  Learn(Master("b", kOne));
  EXPECT_EQ(topology_.Describe(*topology_.Find("b")), "master b 127.0.0.1 7002");
  EXPECT_EQ(topology_.Describe(*topology_.Find("c")),
            "replica c 127.0.0.1 7003 @ b 127.0.0.1 7002");
  EXPECT_EQ(topology_.HostAndPort("nobody"), "- 0");
}

replication::MemberView Knowing(replication::MemberView view,
                                const replication::Configuration& members) {
  view.configuration = members;
  return view;
}

TEST_F(TopologyTest, MonitorsTheNodesInTheConfiguration) {
  replication::Configuration changed = Recorded({"a", "b", "d"});
  changed.version = 3;
  changed.readers = {{"r", "r:1", IdOf("r")}};
  Learn(Knowing(Formed("b", {kTwo, 9}), changed));
  topology_.Find("b")->ping.sent = 17;
  topology_.FollowConfiguration(At(2));
  EXPECT_EQ(topology_.Find("c"), nullptr);
  ASSERT_NE(topology_.Find("d"), nullptr);
  EXPECT_FALSE(topology_.Find("d")->own);
  ASSERT_NE(topology_.Find("r"), nullptr);
  EXPECT_FALSE(topology_.IsNamed(*topology_.Find("r")));
  EXPECT_EQ(topology_.own().name, "a");
  EXPECT_EQ(topology_.Find("b")->ping.sent, 17u) << "it is the same as before";
  EXPECT_FALSE(topology_.joins());

  changed = Recorded({"b", "d"});
  changed.version = 5;
  Learn(Knowing(Formed("b", {kTwo, 12}), changed));
  topology_.FollowConfiguration(At(3));
  EXPECT_EQ(topology_.own().name, "a") << "whoever it is, it knows itself";
  EXPECT_TRUE(topology_.joins());
  EXPECT_EQ(topology_.quorum(), 2);
}

TEST_F(TopologyTest, DuringAReplacementBothIdentitiesOfANameCount) {
  replication::Configuration joint = Recorded({"a", "b", "c"});
  joint.before = joint.members;
  joint.members[2].id = {99};
  joint.version = 2;
  EXPECT_TRUE(IsMember(joint, "c", {99}));
  EXPECT_TRUE(IsMember(joint, "c", IdOf("c")));
  EXPECT_FALSE(IsMember(joint, "c", {98}));
}

// Both have taken over and moved, and the witnesses support this one. Only the other's introduction
// can tell it that it is outranked.
TEST(TopologyOfAReadReplica, KeepsTheSourceOfANewerConfigurationThatDoesNotNameThatSource) {
  replication::Configuration before = Recorded({"a", "b"}), after = Recorded({"a"});
  before.readers = after.readers = {{"r", AddressOf("r"), IdOf("r")}};
  after.version = before.version + 1;
  Topology topology(OptionsFor("r"), At(0));
  const auto hears = [&](const replication::MemberView& view) {
    topology.Learn(*topology.Find(view.name), view, At(1));
    topology.FollowConfiguration(At(1));
  };
  hears(Knowing(Formed("r", {kOne, 5}), before));
  hears(Knowing(Formed("b", {kOne, 9}), after));
  EXPECT_NE(topology.Find("b"), nullptr);
  hears(Knowing(Formed("r", {kOne, 6}), before));
  EXPECT_EQ(topology.configuration(), after);
  hears(Knowing(Formed("r", {kOne, 9}), after));
  EXPECT_EQ(topology.Find("b"), nullptr);
}

TEST(TopologyAfterATakeover, MonitorsAnOutrankingMasterThatIsItsRival) {
  const auto alone = [](const std::string& name, const Epoch& takeover) {
    replication::MemberView view = Knowing(Master(name, takeover), Recorded({name}));
    view.configuration.recovery = takeover;
    return view;
  };
  Options options = OptionsFor("a", {"a"});
  options.takeover_after = absl::Seconds(5);
  Topology topology(options, At(0));
  topology.Learn(topology.own(), alone("a", kOne), At(1));
  topology.SetWitnessedMaster(IdOf("a"));

  ASSERT_TRUE(topology.IsRival(alone("b", kTwo)));
  topology.Adopt(alone("b", kTwo));
  replication::MemberView its_replica = alone("c", kTwo);
  its_replica.role = replication::Role::kReplica;
  topology.Adopt(its_replica);
  topology.FollowConfiguration(At(2));
  EXPECT_EQ(topology.configuration().recovery, kOne);
  EXPECT_NE(topology.Find("b"), nullptr);
}

TEST(TopologyOfANewcomer, LearnsWhoTheMembersAreFromANodeThatItWasToldOf) {
  Options options = OptionsFor("d");
  options.members.clear();
  options.address = "d:1";
  options.join = {"a:1"};
  Topology topology(options, At(0));
  EXPECT_TRUE(topology.seeking());
  EXPECT_TRUE(topology.joins());
  EXPECT_EQ(topology.size(), 1);
  topology.Adopt(Empty("a"));
  EXPECT_TRUE(topology.seeking()) << "that one does not know it either";
  topology.Adopt(Formed("a", {kOne, 5}));
  EXPECT_FALSE(topology.seeking());
  topology.FollowConfiguration(At(1));
  EXPECT_EQ(topology.size(), 4);
  EXPECT_EQ(topology.own().name, "d");
  EXPECT_EQ(topology.own().address, "d:1");
  EXPECT_TRUE(topology.joins());
}

TEST(TopologyOfANewcomer, IgnoresAMasterFromBeforeTheRecoveryInItsLog) {
  replication::MemberView own = Knowing(Formed("d", {kOne, 5}), Recorded({"c"}));
  own.configuration.recovery = kOne;
  Topology topology(OptionsFor("d"), At(0));
  topology.Learn(topology.own(), own, At(1));
  topology.Adopt(Knowing(Master("a", kTwo), Recorded({"a", "b", "c"})));
  topology.FollowConfiguration(At(2));
  EXPECT_EQ(topology.configuration().recovery, kOne);
}

TEST(TopologyOfANewcomer, FormsAGroupOnlyWithARestoredMemberThatNamesIt) {
  Options restored = OptionsFor("a");
  EXPECT_TRUE(Topology(restored, At(0)).founders().empty());
  restored.restored = true;
  const auto founders = Topology(restored, At(0)).founders();

  const auto hears = [&](const std::string& address, const replication::MemberView& own) {
    Options options = OptionsFor("b");
    options.members.clear();
    options.address = address;
    options.join = {"a:1"};
    Topology topology(options, At(0));
    topology.Learn(topology.own(), own, At(0));
    topology.AdoptFounders(founders);
    return topology.configuration().size();
  };
  replication::MemberView own{.name = "b", .id = IdOf("b")};
  EXPECT_EQ(hears(founders.at(1).address, own), 3);
  EXPECT_EQ(hears("elsewhere:1", own), 0);
  own.lineage = Lineage{5};
  EXPECT_EQ(hears(founders.at(1).address, own), 0) << "it has data";
}

}  // namespace
}  // namespace vigil::sentinel
