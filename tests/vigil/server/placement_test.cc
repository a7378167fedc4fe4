// The decisions of the server b. tests/simulation/servers has the conversations of whole
// deployments.
#include "vigil/server/placement/placement.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

#include "tests/vigil/server/facts.h"
#include "vigil/server/peers/addresses.h"

namespace vigil::redis::placement_test {
namespace {

using namespace facts;
using enum Placement::Step::Kind;
using Others = std::vector<ServerFacts>;

const Trait kRedis = Is(&ServerFacts::is_redis), kFollowsRedis = Is(&ServerFacts::follows_redis),
            kMayFound = Is(&ServerFacts::may_found);

struct ServerB {
  // `saved`: the `replicaof` of the last run; by default that of the settings.
  explicit ServerB(const PlacementSettings& settings = {},
                   const std::optional<std::string>& saved = {})
      : placement({.name = "b",
                   .address = "b:1",
                   .master = saved.value_or(settings.replicaof),
                   .file_master = saved.value_or(settings.replicaof),
                   .operators_master =
                       settings.replicaof_is_generated ? "" : saved.value_or(settings.replicaof)},
                  settings, /*is_new=*/false) {}

  // Returns the first step other than kStay.
  Placement::Step::Kind Run(const ServerFacts& node, const Others& others = {}, int seconds = 1) {
    for (int i = 0; i < seconds; ++i, now = now + absl::Seconds(1)) {
      own = placement.Observe(node, now);
      Probes probes;
      for (const std::string& address : placement.ToProbe(own)) {
        const auto other = std::ranges::find(others, address, &ServerFacts::address);
        probes[address] = other == others.end() ? std::nullopt : std::optional(*other);
      }
      if (const auto kind = placement.Decide(own, probes, now).kind; kind != kStay) return kind;
    }
    return kStay;
  }
  Placement::Step::Kind Request(const std::string& master, const ServerFacts& node,
                                const Others& others = {}, int seconds = 1) {
    placement.Observe(node, now);
    placement.OnRequest(master, now);
    return Run(node, others, seconds);
  }

  Placement placement;
  ServerFacts own;
  MonoTime now;
};

// What an empty server has done after so many seconds.
std::string Bootstrap(const PlacementSettings& settings, const Others& others, int seconds = 60) {
  ServerB b(settings);
  b.Run(Server("b", 0), others, seconds);
  const std::vector<std::string> seeds = b.placement.route().seeds;
  return seeds.empty() ? "founds" : seeds[0] == "b:1" ? "waits" : "joins " + seeds[0];
}

const ServerFacts kVoter = Server("b", 1, {Follows("a"), Members("abc")});
const ServerFacts kStrictVoter = Server("b", 1, {Follows("a"), Members("abc"), kStrict});

TEST(Placement, ReplicaOfNoOneDetachesAnyReplicaButAStrictVoter) {
  EXPECT_EQ(ServerB().Request("", kVoter), kDetach);
  EXPECT_EQ(ServerB().Request("", kStrictVoter), kRefuse);
  EXPECT_EQ(ServerB().Request("", Server("b", 1, {kOrphan, Members("ac"), kStrict})), kDetach);
  EXPECT_EQ(ServerB().Request("", Server("b", 1)), kStay);
  EXPECT_EQ(ServerB().Request("", Server("b", 1, {kFollowsRedis})), kLeaveRedis);
  EXPECT_EQ(ServerB().Request("", Server("b", 0)), kReplace);
  EXPECT_EQ(ServerB({.strict = true}).Request("", Server("b", 0)), kRefuse);
}

TEST(Placement, ReplicaOfNoOneMakesNoEmptyMasterInTheMiddleOfAMove) {
  EXPECT_EQ(ServerB().Request("", Server("b", 0, {Is(&ServerFacts::is_moving)})), kRefuse);
}

TEST(Placement, ReplicaOfNoOneAfterAFullStopOverlooksNoNewerData) {
  const auto request = [](const Trait& trait) {
    ServerFacts newer = Server("c", 1, {kOrphan, Members("abc"), trait});
    newer.position = {1, 1};
    return ServerB().Request("", Server("b", 1, {kOrphan, Members("abc")}), {newer});
  };
  EXPECT_EQ(request(Is(&ServerFacts::has_sound_data)), kRefuse);  // with replica-priority 0
  EXPECT_EQ(request(Is(&ServerFacts::loading)), kRefuse);
  EXPECT_EQ(request(Is(&ServerFacts::has_sound_data, false)), kTakeOver);
}

TEST(Placement, AFileWithoutReplicaOfDoesNotOutrankTheSavedMaster) {
  for (const bool was_ordered : {false, true}) {
    const NodeRoute route = Placement({.name = "b",
                                       .address = "b:1",
                                       .master = "a:1",
                                       .file_master = "a:1",
                                       .operators_master = was_ordered ? "a:1" : "",
                                       .peers = {{"a", "a:1"}}},
                                      {}, /*is_new=*/false)
                                .route();
    EXPECT_EQ(route.initial_master, "a:1");
    EXPECT_EQ(route.awaited_master, "a");
  }
}

TEST(Placement, AnOutdatedDirectoryIsOpenedOnceMore) {
  ServerB b;
  const ServerFacts node =
      Server("b", 1, {Follows("a"), Members("abc"), Is(&ServerFacts::retired)});
  EXPECT_EQ(b.Run(node), kReopen);
  EXPECT_EQ(b.Run(node), kStay);
}

TEST(Placement, AnInitialMemberWaitsForServersThatHaveJoinedLater) {
  PlacementSettings settings{.strict = true, .initial_members = {"b:1"}, .hints = {"b:1", "c:1"}};
  EXPECT_EQ(Bootstrap(settings, {}), "waits");
  EXPECT_EQ(Bootstrap(settings, {Server("c", 0)}), "founds");
}

TEST(Placement, ReplicaOfAnotherServer) {
  EXPECT_EQ(ServerB().Request("x:1", kVoter, {Server("x", 2)}), kReplace);
  EXPECT_EQ(ServerB().Request("x:1", kStrictVoter, {Server("x", 2)}), kRefuse);
  EXPECT_EQ(ServerB().Request("x:1", Server("b", 1), {Server("x", 2, {kPending})}, 60), kStay);
  EXPECT_EQ(ServerB().Request("x:1", Server("b", 1), {}, 60), kStay);
  EXPECT_EQ(ServerB().Request("x:1", kVoter, {}, 60), kRefuse);
  EXPECT_EQ(ServerB().Request("c:1", Server("b", 1, {Members("bc")}),
                              {Server("c", 1, {Follows("b"), Members("bc")})}),
            kHandOver);
}

TEST(Placement, AStrictVoterLeavesOnlyAfterARecoveryWithoutIt) {
  const ServerFacts orphan = Server("b", 1, {kOrphan, Members("abc"), kStrict});
  EXPECT_EQ(ServerB().Request("a:1", orphan, {Server("a", 1, {Members("abc")})}, 60), kRefuse);
  EXPECT_EQ(ServerB().Request("a:1", orphan, {Server("a", 1)}, 60), kReplace);
}

TEST(Placement, AServerKeepsItsDataWhileItSyncsFromItsOwnGroup) {
  const ServerFacts syncing = Server("b", 1, {kOrphan, Members("ab"), Is(&ServerFacts::syncing)});
  ServerFacts master = Server("a", 1, {kWitnessed});
  master.recovery = 9;
  EXPECT_EQ(ServerB().Request("a:1", syncing, {master}, 60), kStay);
  EXPECT_EQ(ServerB({.replicaof = "a:1"}).Run(syncing, {master}, 60), kStay);
}

TEST(Placement, AFailoverOverrulesTheRequestToFollowADeadMaster) {
  ServerB b;
  b.Request("a:1", Server("b", 1, {kOrphan, Members("abc")}));
  b.Run(Server("b", 1, {Members("abc")}));
  EXPECT_EQ(b.placement.Refusal(b.own), "");
}

TEST(Placement, AnEditIsARequestButNotToAVoter) {
  const ServerFacts reader = Server("b", 1, {Follows("a"), Members("a", "b")});
  EXPECT_EQ(ServerB({}, "a:1").Run(reader), kDetach);
  EXPECT_EQ(ServerB({}, "a:1").Run(kVoter), kStay);
  EXPECT_EQ(ServerB({.replicaof = "x:1"}, "a:1").Run(reader, {Server("x", 2)}), kReplace);
  EXPECT_EQ(ServerB({.replicaof = "x:1"}, "a:1").Run(reader, {Server("x", 2, {kNoWrites})}, 60),
            kStay);
}

TEST(Placement, ARealRedisNeverReplacesAServersOwnKeys) {
  const Others redis = {Server("r", 0, {kRedis})};
  EXPECT_EQ(ServerB().Request("r:1", Server("b", 1), redis), kRefuse);
  EXPECT_EQ(ServerB().Request("r:1", Server("b", 1, {Is(&ServerFacts::has_keys, false)}), redis),
            kFollowRedis);
}

TEST(Placement, AFollowerJoinsTheServerThatHasTakenItsRedisPlace) {
  ServerFacts follower = Server("b", 1, {kFollowsRedis, Is(&ServerFacts::source_lost)});
  follower.source = "r:1";
  EXPECT_EQ(ServerB().Run(follower, {Server("r", 2)}), kReplace);
  EXPECT_EQ(ServerB().Run(follower, {Server("r", 2, {kNoWrites})}), kStay);
}

TEST(Placement, TheSecondReplicaOfARedisDoesNotJoinTheFirst) {
  const PlacementSettings settings{.replicaof = "r:1", .hints = {"c:1", "b:1"}};
  EXPECT_EQ(Bootstrap(settings, {Server("c", 1, {kFollowsRedis})}), "joins r:1");
  EXPECT_EQ(Bootstrap(settings, {Server("c", 1, {kFollowsRedis}), Server("r", 0, {kRedis})}),
            "founds");
}

TEST(Placement, ALowerRankedMasterStopsBeforeItFollows) {
  ServerB b;
  b.placement.OnClaimed("a:1", b.now);
  EXPECT_EQ(b.Run(Server("b", 2, {kNoWrites}), {Server("a", 1)}), kStay);
  EXPECT_EQ(b.Run(Server("b", 2, {kNoWrites}), {Server("a", 1)}), kReplace);
  EXPECT_TRUE(b.own.pending);
}

TEST(Placement, AReplicaWithoutSentinelsOrQuorumWritesFollowsAMasterThatIsBackEmpty) {
  const ServerFacts replica = Server("b", 1, {kOrphan, Members("a", "b")});
  const ServerFacts strict = Server("b", 1, {kOrphan, Members("ab"), kStrict});
  for (const ServerFacts& master : {Server("a", 2), Server("a", 2, {kNoWrites})}) {
    ServerB b({.replicaof = "a:1"});
    EXPECT_EQ(b.Run(replica, {master}, 5), kStay) << "a sentinel may still call";
    EXPECT_EQ(b.Run(replica, {master}), kReplace);
    EXPECT_EQ(ServerB({.replicaof = "a:1"}).Run(strict, {master}, 600), kStay);
  }
}

TEST(Placement, AStrictReplicaWithoutAVoteFollowsNoMasterThatIsBackEmpty) {
  const ServerFacts replica = Server("b", 1, {kOrphan, Members("a", "b"), kStrict});
  EXPECT_EQ(ServerB({.replicaof = "a:1"}).Run(replica, {Server("a", 2, {kNoWrites})}, 60), kStay);
}

TEST(Placement, AWatchedReplicaMovesWithAMasterThatFollowsAForkOfItsGroup) {
  ServerFacts replica = Server("b", 1, {kOrphan, Members("abc"), kWitnessed});
  const auto with = [&](const ServerFacts& master) {
    return ServerB({.replicaof = "a:1"}).Run(replica, {master, Server("c", 1, {kDetached})});
  };
  ServerFacts syncing = Server("a", 0);
  syncing.replicaof = "c:1";
  EXPECT_EQ(with(syncing), kReplace);
  EXPECT_EQ(with(Server("a", 1, {kDetached, Follows("c")})), kReplace);
  EXPECT_EQ(with(Server("a", 2, {Follows("x")})), kStay) << "an unrelated group";
  EXPECT_EQ(with(Server("a", 0)), kStay) << "a has restarted empty";
  replica.strict = true;
  EXPECT_EQ(with(syncing), kStay);
}

TEST(Placement, AReplicaWithoutSentinelsKeepsItsDataWhileItsMasterSyncsFromAFork) {
  const ServerFacts replica = Server("b", 1, {kOrphan, Members("a", "bc")});
  const ServerFacts fork = Server("c", 1, {kDetached});
  ServerFacts syncing = Server("a", 0);
  syncing.replicaof = "c:1";
  ServerB b({.replicaof = "a:1"});
  EXPECT_EQ(b.Run(replica, {syncing, fork}, 60), kStay);
  EXPECT_EQ(b.Run(replica, {Server("a", 1, {kDetached, Follows("c")}), fork}), kReplace);
}

TEST(Placement, ReplicaOfInTheConfigFileIsObeyedDependingOnTheTargetsState) {
  const auto with = [](const ServerFacts& target) {
    return ServerB({.replicaof = "c:1"})
        .Run(Server("b", 1, {kOrphan, Members("ac"), Is(&ServerFacts::watched)}), {target}, 600);
  };
  EXPECT_EQ(with(Server("c", 1, {kDetached})), kReplace);
  EXPECT_EQ(with(Server("c", 2, {From(Origin::kBackup)})), kReplace);
  EXPECT_EQ(with(Server("c", 2, {Follows("x")})), kReplace) << "an operator has sent c away";
  EXPECT_EQ(with(Server("c", 2, {kWitnessed})), kReplace) << "the sentinels have chosen c";
  EXPECT_EQ(with(Server("c", 2)), kStay) << "c has restarted empty";
  EXPECT_EQ(with(Server("c", 2, {Follows("a")})), kStay) << "c and its master have restarted empty";
}

TEST(Placement, ACopyWhoseOriginalAnswersExits) {
  ServerFacts copy = kVoter, original = kVoter;
  copy.members[1].address = original.address = "old:1";
  EXPECT_EQ(ServerB().Run(copy, {original}), kExit);
  EXPECT_EQ(ServerB({.replicaof = "a:1"}).Run(copy, {original}), kExit);
  EXPECT_EQ(ServerB().Run(copy), kStay);
}

TEST(Placement, ARefusalAsACopyHoldsEverywhereButAtTheOriginalsAddress) {
  const PlacementState refused{.name = "b", .address = "old:1", .is_copy = true};
  EXPECT_TRUE(refused.IsCopyAt("new:1", nullptr));
  EXPECT_FALSE(refused.IsCopyAt("old:1", nullptr));
  EXPECT_FALSE(Placement(refused, {}, /*is_new=*/false).state().is_copy);
  PlacementState moved = refused;
  moved.is_copy = false;
  EXPECT_FALSE(moved.IsCopyAt("new:1", nullptr));
  EXPECT_EQ(refused.Encode(), moved.Encode()) << "the refusal has a file of its own";
}

TEST(Placement, AMasterDropsAVoterThatHasDetached) {
  const Others detached = {Server("c", 1, {kDetached})};
  EXPECT_EQ(ServerB().Run(Server("b", 1, {Members("abc")}), detached), kRemoveMember);
  EXPECT_EQ(ServerB().Run(Server("b", 1, {Members("bc")}), detached), kTakeOver);
}

TEST(Placement, AServerThatWasRemovedIsForgottenButNotOneThatATakeoverDropped) {
  for (const uint64_t recovery : {0u, 9u}) {
    ServerB b;
    ServerFacts alone = Server("b", 1);
    alone.recovery = recovery;
    b.Run(Server("b", 1, {Members("bc")}));
    b.Run(alone);
    EXPECT_EQ(b.placement.state().peers.contains("c"), recovery != 0);
  }
}

TEST(Bootstrap, AnEmptyServerFoundsNothingWhileAPeerHasDataOrIsLoading) {
  const PlacementSettings settings{.hints = {"b:1", "c:1"}};
  ServerFacts with_backup = Server("c", 0, {kMayFound});
  with_backup.dump = Origin::kBackup;
  EXPECT_EQ(Bootstrap(settings, {Server("c", 1, {kOrphan, Members("bc")})}), "joins c:1");
  EXPECT_EQ(Bootstrap(settings, {Server("c", 0, {Is(&ServerFacts::loading)})}), "waits");
  EXPECT_EQ(Bootstrap(settings, {with_backup}), "waits");
  EXPECT_EQ(Bootstrap(settings, {Server("c", 1)}, 1), "founds") << "a stranger";
  EXPECT_EQ(Bootstrap(settings, {}, 5), "waits");
  EXPECT_EQ(Bootstrap(settings, {}, 6), "founds");
}

TEST(Bootstrap, ABackupOverrulesOnlyTheReplicaOfThatVigilWrote) {
  PlacementSettings settings{.replicaof = "a:1", .dump = Origin::kBackup, .backup_ms = 2};
  EXPECT_EQ(Bootstrap(settings, {}), "waits");
  EXPECT_EQ(Bootstrap(settings, {Server("a", 3, {kNoWrites})}), "joins a:1");
  EXPECT_EQ(Bootstrap(settings, {Server("a", 3)}), "joins a:1");
  settings.replicaof_is_generated = true;
  EXPECT_EQ(Bootstrap(settings, {}), "founds");
  EXPECT_EQ(Bootstrap(settings, {Server("a", 3, {kNoWrites})}), "founds");
}

TEST(Bootstrap, AStrictReplicaWithABackupFollowsNoEmptyMaster) {
  const PlacementSettings settings{.strict = true, .replicaof = "a:1", .dump = Origin::kBackup};
  EXPECT_EQ(Bootstrap(settings, {Server("a", 3, {kNoWrites})}), "waits");
}

TEST(Bootstrap, ABackupWaitsBesideAGroupWithWritesWhicheverIsOlder) {
  PlacementSettings settings{
      .replicaof = "a:1", .replicaof_is_generated = true, .dump = Origin::kBackup, .backup_ms = 2};
  EXPECT_EQ(Bootstrap(settings, {Server("a", 1)}), "waits");
  EXPECT_EQ(Bootstrap(settings, {Server("a", 3)}), "waits");
  EXPECT_EQ(Bootstrap(settings, {Server("a", 1, {Members("ab")})}), "joins a:1");
  settings.initial_members = {"a:1", "b:1"};
  EXPECT_EQ(Bootstrap(settings, {Server("a", 3)}), "waits");
  EXPECT_EQ(Bootstrap(settings, {Server("a", 3, {From(Origin::kBackup)})}), "joins a:1");
  settings.backup_ms = 0;
  EXPECT_EQ(Bootstrap(settings, {Server("a", 3)}), "joins a:1") << "it has no disk";
}

TEST(Bootstrap, ABackupKeepsWaitingIfTheGroupWithWritesFallsSilent) {
  ServerB b({.replicaof = "a:1",
             .replicaof_is_generated = true,
             .dump = Origin::kBackup,
             .backup_ms = 2});
  EXPECT_EQ(b.Run(Server("b", 0), {Server("a", 1)}), kStay);
  EXPECT_EQ(b.Run(Server("b", 0), {}, 60), kStay);
  EXPECT_EQ(b.Request("", Server("b", 0)), kReplace);
}

TEST(Bootstrap, AStrictServerFoundsOnlyWithAllInitialMembers) {
  const PlacementSettings settings{.strict = true, .initial_members = {"b:1", "c:1", "d:1"}};
  EXPECT_EQ(Bootstrap({.strict = true}, {}), "waits");
  EXPECT_EQ(Bootstrap(settings, {Server("c", 0)}), "waits");
  EXPECT_EQ(
      Bootstrap(settings, {Server("c", 0), Server("d", 0, {Is(&ServerFacts::proven, false)})}),
      "waits");
  EXPECT_EQ(Bootstrap(settings, {Server("c", 0), Server("d", 0)}), "founds");
  EXPECT_EQ(Bootstrap(settings, {Server("d", 1, {kOrphan})}), "joins d:1");
}

TEST(PlacementState, NodeNamesAreDerivedFromTheAddressAndBoundedInLength) {
  EXPECT_EQ(NodeNameOf("pod", {"::1", 1}), "pod-__1-1");
  EXPECT_EQ(NodeNameOf("pod", {"a.internal", 1}), "a.internal-1");
  const std::string machine(63, 'm');
  EXPECT_LE(NodeNameOf(machine, {"10.0.0.1", 65535}).size(), 64u);
  EXPECT_NE(NodeNameOf(machine, {"10.0.0.1", 1}), NodeNameOf(machine, {"10.0.0.2", 1}));
}

}  // namespace
}  // namespace vigil::redis::placement_test
