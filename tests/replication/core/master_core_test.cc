#include "replication/core/master_core.h"

#include <algorithm>
#include <vector>

#include "gtest/gtest.h"
#include "tests/replication/core/core_test_values.h"

namespace vigil::replication {
namespace {

ReplicaAck Held(uint64_t index, uint64_t epoch = 3) {
  return {.epoch = E(epoch), .held = index, .durable = index, .formed = true};
}

// "a", the master of epoch 3, which begins at index 20.
MasterCore MasterOf(int members) { return MasterCore(Group(members), IdOf("a"), E(3), 20, At(0)); }

TEST(MasterCore, CommitsRecordsThatACommitQuorumHolds) {
  for (int n = 1; n <= 7; ++n) {
    MasterCore master = MasterOf(n);
    const int needed = Group(n).commit_quorum();
    int holders = 1;
    EXPECT_EQ(master.OnLocalHeld(21), needed == 1) << n;
    for (int i = 1; i < n; ++i) {
      const bool before = master.commit() == 21;
      const std::string name(1, static_cast<char>('a' + i));
      const bool moved = master.OnAck(IdOf(name), Held(21), At(1));
      ++holders;
      EXPECT_EQ(master.commit(), holders >= needed ? 21u : 0u) << n;
      EXPECT_EQ(moved, !before && holders >= needed) << n;
    }
  }
}

TEST(MasterCore, CountsItselfOnlyForWhatItHandedToTheOperatingSystem) {
  MasterCore master = MasterOf(3);
  EXPECT_FALSE(master.OnAck(IdOf("b"), Held(25), At(1)));
  EXPECT_EQ(master.commit(), 0u);
  EXPECT_TRUE(master.OnLocalHeld(22));
  EXPECT_EQ(master.commit(), 22u);
}

TEST(MasterCore, ARecordIsStoredOnceTheQuorumsMembersWithADirectoryHaveSyncedIt) {
  MasterCore master = MasterOf(3);
  master.SetMemoryOnly(IdOf("b"));
  master.OnLocalHeld(25);
  master.OnAck(IdOf("b"), {.epoch = E(3), .held = 25, .formed = true}, At(1));
  master.OnAck(IdOf("c"), {.epoch = E(3), .held = 25, .durable = 21, .formed = true}, At(1));
  EXPECT_EQ(master.commit_point().stored, 21u);
  master.OnLocalDurable(24);
  EXPECT_EQ(master.commit_point().stored, 24u);
  EXPECT_EQ(master.commit_point().durable, 21u);
  EXPECT_EQ(master.commit(), 25u);
}

TEST(MasterCore, CommitsWithoutItselfWhatTwoOthersHold) {
  MasterCore master = MasterOf(3);
  master.OnAck(IdOf("b"), Held(25), At(1));
  EXPECT_TRUE(master.OnAck(IdOf("c"), Held(24), At(1)));
  EXPECT_EQ(master.commit(), 24u);
}

TEST(MasterCore, RecordsOfOlderEpochsCommitOnlyWithTheFirstOfThisOne) {
  MasterCore master = MasterOf(3);
  master.OnLocalHeld(19);
  master.OnAck(IdOf("b"), Held(19), At(1));
  master.OnAck(IdOf("c"), Held(19), At(1));
  EXPECT_EQ(master.commit(), 0u);
  master.OnLocalHeld(20);
  EXPECT_TRUE(master.OnAck(IdOf("b"), Held(20), At(1)));
  EXPECT_EQ(master.commit(), 20u);
}

TEST(MasterCore, OnlyAcknowledgementsThatCountAreCounted) {
  struct Case {
    const char* why;
    NodeId from;
    ReplicaAck ack;
  };
  ReplicaAck unformed = Held(25);
  unformed.formed = false;
  ReplicaAck other_leader = Held(25);
  other_leader.epoch = E(3, NodeId{1});
  for (const Case& c :
       {Case{"of an older epoch", IdOf("b"), Held(25, 2)},
        Case{"of a newer epoch", IdOf("b"), Held(25, 4)},
        Case{"of another leader", IdOf("b"), other_leader}, Case{"not formed", IdOf("b"), unformed},
        Case{"not a member", NodeId{99}, Held(25)}, Case{"its own", IdOf("a"), Held(25)}}) {
    MasterCore master = MasterOf(3);
    master.OnLocalHeld(25);
    EXPECT_FALSE(master.OnAck(c.from, c.ack, At(1))) << c.why;
    EXPECT_EQ(master.commit(), 0u) << c.why;
  }
}

TEST(MasterCore, PersistedAndCommitIndexesNeverFall) {
  MasterCore master = MasterOf(3);
  master.OnLocalHeld(25);
  master.OnAck(IdOf("b"), Held(25), At(1));
  EXPECT_FALSE(master.OnAck(IdOf("b"), Held(22), At(2)));
  EXPECT_FALSE(master.OnLocalHeld(22));
  EXPECT_EQ(master.commit(), 25u);
  EXPECT_EQ(master.replicas().at(IdOf("b")).held, 25u);
}

TEST(MasterCore, ReportsHowManyReplicasHoldARecord) {
  MasterCore master = MasterOf(4);
  master.OnAck(IdOf("b"), Held(12), At(1));
  master.OnAck(IdOf("c"), Held(25), At(1));
  const CommitPoint& at = master.commit_point();
  EXPECT_EQ(at.epoch, E(3));
  EXPECT_EQ(at.replicas, 3);
  EXPECT_EQ(at.held_by, (decltype(at.held_by){25, 12, 0}));
  EXPECT_EQ(at.index, 0u) << "the master's own part is missing";
}

TEST(MasterCore, TheQuickReplicasWereTheFirstToHoldTheNewestRecords) {
  MasterCore master = MasterOf(5);
  using Ids = std::vector<NodeId>;
  const NodeId b = IdOf("b"), c = IdOf("c"), d = IdOf("d"), e = IdOf("e");
  const auto quick = [&] {
    Ids ids = master.QuickReplicas();
    std::sort(ids.begin(), ids.end());
    return ids;
  };
  for (const NodeId id : {b, c, d, e}) master.OnLinked(id, At(1));
  EXPECT_EQ(quick(), Ids{}) << "none of them is formed yet";
  for (const NodeId id : {b, c, d, e}) master.OnAck(id, Held(21), At(1));
  EXPECT_EQ(quick(), (Ids{b, c})) << "two are needed besides the master";
  for (const NodeId id : {e, b, c, d}) master.OnAck(id, Held(22), At(2));
  EXPECT_EQ(quick(), (Ids{b, e}));
  master.OnUnlinked(e);
  master.OnUnlinked(d);
  EXPECT_EQ(quick(), (Ids{b, c}));
  master.OnUnlinked(b);
  EXPECT_EQ(quick(), Ids{}) << "too few are in reach: all are asked";
}

TEST(MasterCore, TheQuorumSyncedIndexNeedsACommitQuorumOfSyncs) {
  MasterCore master = MasterOf(3);
  master.OnLocalHeld(25);
  ReplicaAck ack = Held(25);
  ack.durable = 22;
  master.OnAck(IdOf("b"), ack, At(1));
  EXPECT_EQ(master.commit_point().index, 25u);
  EXPECT_EQ(master.commit_point().durable, 0u) << "the master has not synced";
  master.OnLocalDurable(19);
  EXPECT_EQ(master.commit_point().durable, 0u) << "of an older epoch";
  master.OnLocalDurable(24);
  EXPECT_EQ(master.commit_point().durable, 22u);
  master.OnAck(IdOf("c"), Held(23), At(2));
  EXPECT_EQ(master.commit_point().durable, 23u);
  ack.durable = 10;
  master.OnAck(IdOf("c"), ack, At(3));
  EXPECT_EQ(master.commit_point().durable, 23u) << "never back";
}

TEST(MasterCore, TwoOthersHaveSyncedWithoutTheMaster) {
  MasterCore master = MasterOf(3);
  master.OnAck(IdOf("b"), Held(25), At(1));
  master.OnAck(IdOf("c"), Held(24), At(1));
  EXPECT_EQ(master.commit_point().durable, 24u);
}

TEST(MasterCore, TracksTheUncommittedRecordsOfItsEpoch) {
  MasterCore master(Group(3), IdOf("a"), E(3), 20, At(0), /*bytes=*/500);
  master.OnAppended(20, 510, At(0));
  EXPECT_EQ(master.unreplicated(), (UnreplicatedFrom{.index = 20, .bytes = 500}))
      << "the record of the epoch is no write";
  master.OnAppended(22, 560, At(1));
  EXPECT_EQ(master.unreplicated(), (UnreplicatedFrom{20, 500, At(1)}));
  master.OnLocalHeld(22);
  master.OnAck(IdOf("b"), Held(21), At(2));
  EXPECT_EQ(master.unreplicated(), (UnreplicatedFrom{21, 500, At(1)}));
  master.OnAck(IdOf("b"), Held(22), At(2));
  EXPECT_EQ(master.unreplicated().index, 22u);
  EXPECT_EQ(master.unreplicated().bytes, 560u);
}

TEST(MasterCore, AGoodReplicaIsLinkedPastItsSyncAndHeardOf) {
  constexpr absl::Duration kLag = absl::Seconds(10);
  MasterCore master = MasterOf(3);
  EXPECT_EQ(master.GoodReplicas(At(1), kLag), 0);
  master.OnLinked(IdOf("b"), At(1));
  ReplicaAck syncing = Held(20);
  syncing.formed = false;
  master.OnAck(IdOf("b"), syncing, At(2));
  EXPECT_EQ(master.GoodReplicas(At(2), kLag), 0);
  master.OnAck(IdOf("b"), Held(20), At(3));
  EXPECT_EQ(master.GoodReplicas(At(10003), kLag), 1);
  EXPECT_EQ(master.GoodReplicas(At(10004), kLag), 0) << "silent";
  master.OnUnlinked(IdOf("b"));
  EXPECT_EQ(master.GoodReplicas(At(3), kLag), 0) << "its stream is down";
  master.OnLinked(IdOf("b"), At(5));
  EXPECT_EQ(master.GoodReplicas(At(5), kLag), 0) << "it may have to sync";
  master.OnAck(IdOf("b"), Held(20), At(6));
  master.OnUnlinked(IdOf("b"), /*silent=*/true);
  EXPECT_EQ(master.GoodReplicas(At(10006), kLag), 1) << "perhaps it pauses";
  EXPECT_EQ(master.GoodReplicas(At(10007), kLag), 0);
}

TEST(MasterCore, AReplicaThatReturnsFromSilenceAndContinuesIsStillGood) {
  constexpr absl::Duration kLag = absl::Seconds(10);
  MasterCore master = MasterOf(3);
  master.OnLinked(IdOf("b"), At(1), /*continues=*/true);
  EXPECT_EQ(master.GoodReplicas(At(1), kLag), 0) << "it has never said so";
  master.OnAck(IdOf("b"), Held(20), At(2));
  master.OnUnlinked(IdOf("b"), /*silent=*/true);
  master.OnLinked(IdOf("b"), At(3), /*continues=*/true);
  EXPECT_EQ(master.GoodReplicas(At(3), kLag), 1);
}

TEST(MasterCore, IsIsolatedWhenLessThanACommitQuorumResponds) {
  constexpr absl::Duration kTimeout = absl::Milliseconds(500);
  MasterCore master = MasterOf(5);
  EXPECT_FALSE(master.IsIsolated(At(500), kTimeout)) << "it has just begun";
  EXPECT_TRUE(master.IsIsolated(At(501), kTimeout));
  master.OnLinked(IdOf("b"), At(600));
  EXPECT_TRUE(master.IsIsolated(At(700), kTimeout));
  ReplicaAck unformed = Held(0);
  unformed.formed = false;
  master.OnAck(IdOf("c"), unformed, At(700));
  EXPECT_FALSE(master.IsIsolated(At(700), kTimeout)) << "a sign is a sign";
  EXPECT_TRUE(master.IsIsolated(At(1101), kTimeout)) << "b is silent again";
}

TEST(MasterCore, ASoleMemberIsNeverIsolated) {
  EXPECT_FALSE(MasterOf(1).IsIsolated(At(1 << 30), absl::Milliseconds(1)));
}

TEST(MasterCore, TracksConnectedReplicas) {
  MasterCore master = MasterOf(3);
  master.OnLinked(IdOf("b"), At(1));
  EXPECT_TRUE(master.replicas().at(IdOf("b")).linked);
  master.OnUnlinked(IdOf("b"));
  EXPECT_FALSE(master.replicas().at(IdOf("b")).linked);
  EXPECT_EQ(master.replicas().size(), 2u);
}

TEST(MasterCore, AJoiningNodeIsTrackedWhileItFollowsAndCountsForNothing) {
  MasterCore master = MasterOf(3);
  const NodeId newcomer{99};
  master.OnLocalHeld(25);
  master.OnLinked(newcomer, At(1));
  EXPECT_FALSE(master.OnAck(newcomer, Held(25), At(1)));
  EXPECT_EQ(master.commit(), 0u);
  EXPECT_EQ(master.replicas().at(newcomer).held, 25u);
  EXPECT_EQ(master.GoodReplicas(At(1), absl::Seconds(1)), 0);
  EXPECT_EQ(master.commit_point().held_by[0], 0u);
  EXPECT_EQ(master.commit_point().replicas, 2);
  EXPECT_TRUE(master.IsIsolated(At(10'000), absl::Seconds(1)));
  EXPECT_EQ(master.commit_point().followers, 3u);
  master.OnUnlinked(newcomer);
  EXPECT_FALSE(master.replicas().contains(newcomer));
  EXPECT_EQ(master.commit_point().followers, 2u);
}

// --- Changes of members

Configuration Joint(int before, int after) {
  Configuration joint = Group(after);
  joint.before = Group(before).members;
  joint.version = 2;
  return joint;
}

TEST(MasterCore, AMembershipChangeNeedsAQuorumOfBothConfigurations) {
  MasterCore master = MasterOf(1);
  master.OnLocalHeld(21);
  EXPECT_EQ(master.commit(), 21u);
  master.SetConfiguration(Joint(1, 3), At(1));
  master.OnLocalHeld(25);
  EXPECT_EQ(master.commit(), 21u) << "one of three";
  EXPECT_TRUE(master.OnAck(IdOf("c"), Held(24), At(1)));
  EXPECT_EQ(master.commit(), 24u);

  MasterCore shrinking = MasterOf(3);
  shrinking.SetConfiguration(Joint(3, 1), At(1));
  shrinking.OnLocalHeld(25);
  EXPECT_EQ(shrinking.commit(), 0u) << "of the three before, one";
  EXPECT_TRUE(shrinking.IsIsolated(At(10'000), absl::Seconds(1)));
  EXPECT_TRUE(shrinking.OnAck(IdOf("b"), Held(25), At(9'999)));
  EXPECT_FALSE(shrinking.IsIsolated(At(10'000), absl::Seconds(1)));
}

TEST(MasterCore, AcksOfAJoiningNodeCountOnceItIsAMember) {
  MasterCore master = MasterOf(1);
  master.OnLinked(IdOf("b"), At(1));
  master.OnAck(IdOf("b"), Held(30), At(1));
  Configuration pair = Group(2);
  EXPECT_FALSE(master.SetConfiguration(pair, At(2)));
  EXPECT_TRUE(master.OnLocalHeld(28));
  EXPECT_EQ(master.commit(), 28u);
}

TEST(MasterCore, AMasterThatIsNoMemberDoesNotCountItself) {
  MasterCore master = MasterOf(3);
  Configuration others = Group(3);
  others.members.erase(others.members.begin());
  master.SetConfiguration(others, At(1));
  master.OnLocalHeld(25);
  master.OnAck(IdOf("b"), Held(25), At(1));
  EXPECT_EQ(master.commit(), 0u);
  master.OnAck(IdOf("c"), Held(23), At(1));
  EXPECT_EQ(master.commit(), 23u);
}

TEST(MasterCore, ARoundThatIsInProgressNeedsTheQuorumOfTheChange) {
  MasterCore master = MasterOf(3);
  const uint64_t round = master.reads().Ask(kOwnReads, 1, 20);
  master.SetConfiguration(Joint(3, 5), At(1));
  ReplicaAck echo = Held(20);
  echo.round = round;
  master.OnAck(IdOf("b"), echo, At(1));
  EXPECT_TRUE(master.reads().TakeConfirmed().empty()) << "two of five";
  master.OnAck(IdOf("e"), echo, At(1));
  EXPECT_EQ(master.reads().TakeConfirmed().size(), 1u);
}

}  // namespace
}  // namespace vigil::replication
