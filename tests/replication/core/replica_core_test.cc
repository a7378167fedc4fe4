#include "replication/core/replica_core.h"

#include <functional>
#include <set>

#include "gtest/gtest.h"
#include "replication/protocol/send_window.h"
#include "tests/replication/core/core_test_values.h"

namespace vigil::replication {
namespace {

// Replica "b" follows "a", the master of epoch 3, which begins at index 20. The log of "b" ends at
// 25. The test moves `last` as the engine would.
class ReplicaTest : public testing::Test {
 protected:
  explicit ReplicaTest(MemberState initial = Formed("b", H({{1, 1}, {3, 20}}), E(3)),
                       uint64_t log_end = 25, const Options& with = {})
      : options(with), state(std::move(initial)), last(log_end) {
    Follow(master);
    link = core.link();
  }

  // Each passes an event to the core, and returns the actions that it causes.
  const Actions& Follow(const ReplicaOfRequest& whom, int64_t ms = 0) {
    core.Follow(whom, last, At(ms), Cleared());
    return actions;
  }
  const Actions& Receive(Message message, int64_t ms = 1) {
    MessageReceived event{.link = link, .message = std::move(message)};
    core.OnMessage(event, {last, last, last, 0, loading}, At(ms), Cleared());
    return actions;
  }
  const Actions& Tick(int64_t ms) {
    core.OnTick({last, last, last, 0, loading}, At(ms), Cleared());
    return actions;
  }
  Actions& Cleared() {
    actions.clear();
    return actions;
  }

  Welcome Continue() const { return WelcomeOf(H({{1, 1}, {3, 20}}), last, 30); }
  Welcome Full() const {
    Welcome welcome = Continue();
    welcome.full = true;
    welcome.from = 30;
    welcome.keys = 1000;
    return welcome;
  }
  static Records Log(uint64_t first, uint64_t end) {
    return {
        .epoch = E(3), .first = first, .last = end, .records = "bytes", .commit = 20, .end = end};
  }

  const Options options;
  const ReplicaOfRequest master{E(3), "a", "a:1", IdOf("a")};
  MemberState state;
  uint64_t last;
  bool loading = false;
  ReplicaCore core{options, kNonce, state};
  Actions actions;
  LinkId link = 0;
};

class UnformedReplica : public ReplicaTest {
 protected:
  UnformedReplica() : ReplicaTest(Lost(), 25) {}
  static MemberState Lost() {
    MemberState state = Formed("b", H({{1, 1}, {3, 20}}), E(3));
    state.formed = false;
    return state;
  }
};

class NewReplica : public ReplicaTest {
 protected:
  NewReplica() : ReplicaTest(Fresh("b"), 0) {}
};

// An old master. In its epoch 2 it wrote the records 15 to 25, which the group does not have.
class DivergedReplica : public ReplicaTest {
 protected:
  DivergedReplica() : ReplicaTest(Formed("b", H({{1, 1}, {2, 15}}), E(3)), 25) {}

  Welcome Rewind() const {
    Welcome welcome = Continue();
    welcome.rewind = true;
    welcome.from = 14;
    return welcome;
  }
  // Reports the keys that the shell found in the tail.
  const Actions& TailRead(std::vector<std::string> keys, int64_t ms = 1) {
    core.OnTailRead(std::move(keys), At(ms), Cleared());
    return actions;
  }
};

// A read replica "r" that follows "b" instead of "a", the master.
class ChainedReplica : public ReplicaTest {
 protected:
  ChainedReplica() : ReplicaTest(Reader(), 25, {.replicate_from = "b:1"}) {}
  static MemberState Reader() {
    MemberState state = Formed("r", H({{1, 1}, {3, 20}}), E(3));
    Configuration group = Group(3);
    group.readers.push_back({"r", "r:1", IdOf("r")});
    state.configurations = group;
    return state;
  }
  // Returns the address that it dials in the tick at `ms`; empty if none.
  std::string DialsAt(int64_t ms) {
    const Dial* dial = Find<Dial>(Tick(ms));
    return dial == nullptr ? "" : dial->address;
  }
  void Welcomed(int64_t ms, bool full = false) {
    Welcome welcome = WelcomeOf(state.history, 25, 25, full);
    welcome.configurations = Reader().configurations;
    Receive(welcome, ms);
  }
};

TEST_F(ChainedReplica, DialsTheOtherReplicaAndTheMasterWhenThatOneIsAway) {
  const Dial* dial = Find<Dial>(actions);
  ASSERT_NE(dial, nullptr);
  EXPECT_EQ(dial->address, "b:1");
  EXPECT_TRUE(dial->hello.chained);
  core.OnLinkClosed("refused", At(1), actions);
  EXPECT_EQ(DialsAt(100), "a:1");
  EXPECT_FALSE(Find<Dial>(actions)->hello.chained);
  Welcomed(100);
  EXPECT_FALSE(core.chained());
  EXPECT_TRUE(core.linked());
  // After a pause it tries "b" again.
  EXPECT_EQ(DialsAt(900), "");
  EXPECT_TRUE(core.linked());
  EXPECT_EQ(DialsAt(1'002), "");
  EXPECT_FALSE(core.linked());
  EXPECT_EQ(DialsAt(1'100), "b:1");
  Welcomed(1'100);
  EXPECT_TRUE(core.chained());
}

TEST_F(ChainedReplica, AsAMemberItFollowsTheMaster) {
  Welcomed(1);
  ASSERT_TRUE(core.chained());
  // A record that arrives through the chain makes it a member.
  state.configurations = Group(3);
  EXPECT_EQ(DialsAt(100), "");
  EXPECT_FALSE(core.linked());
  EXPECT_EQ(DialsAt(200), "a:1");
}

TEST_F(ChainedReplica, ThatLostItsTailFollowsTheMaster) {
  core.Stop("restarted", actions);
  state.formed = false;
  EXPECT_EQ(Find<Dial>(Follow(master))->address, "a:1");
}

// With another source the full sync would have to begin again.
TEST_F(ChainedReplica, ContinuesWithAFullSyncWhereItBegan) {
  core.OnLinkClosed("refused", At(1), actions);
  ASSERT_EQ(DialsAt(100), "a:1");
  Welcomed(100, /*full=*/true);
  ASSERT_TRUE(core.replacing());
  core.OnLinkClosed("reset", At(5'000), actions);
  EXPECT_EQ(DialsAt(6'000), "a:1");
  EXPECT_TRUE(Find<Dial>(actions)->hello.staged.has_value());
}

TEST_F(ReplicaTest, DialsWithItsEpochPositionAndHistory) {
  const Dial* dial = Find<Dial>(actions);
  ASSERT_NE(dial, nullptr);
  EXPECT_TRUE(dial->link & kOutboundLink);
  EXPECT_EQ(dial->address, "a:1");
  EXPECT_EQ(dial->hello.epoch, E(3));
  EXPECT_EQ(dial->hello.position, (Position{E(3), 25}));
  EXPECT_EQ(dial->hello.history, state.history);
  EXPECT_EQ(dial->hello.nonce, kNonce);
  EXPECT_TRUE(dial->hello.formed);
}

TEST_F(ReplicaTest, ARepeatedReplicaOfKeepsTheLink) {
  Follow(master, 1);
  EXPECT_TRUE(actions.empty());
}

TEST_F(ReplicaTest, ReplicaOfAnotherMasterClosesTheLinkAndDials) {
  Follow({E(4), "c", "c:1", IdOf("c")}, 1);
  EXPECT_TRUE((Precedes<CloseLink, Dial>(actions)));
  EXPECT_NE(core.link(), link);
}

TEST_F(ReplicaTest, ContinuesWhereItsLogEnds) {
  EXPECT_EQ(Find<CloseLink>(Receive(Continue())), nullptr);
  EXPECT_TRUE(core.linked());
  const Apply* apply = Find<Apply>(Receive(Log(26, 28)));
  ASSERT_NE(apply, nullptr);
  EXPECT_EQ(apply->records, "bytes");
  EXPECT_EQ(core.commit(), 20u);
  EXPECT_EQ(core.master_last(), 30u) << "as the Welcome has said";
  Receive(Log(26, 32));
  EXPECT_EQ(core.master_last(), 32u);
}

// The replica gets the records 26 to 28, and then holds them.
class QuorumOfTwo : public ReplicaTest {
 protected:
  const Actions& Take(Records records) {
    Receive(std::move(records));
    last = 28;
    core.OnProgress({.last = last, .held = last}, At(1), Cleared());
    return actions;
  }
  static Records Held(uint64_t by_master) {
    Records records = Log(26, 28);
    records.held = by_master;
    return records;
  }
  uint64_t CommitIn(const Configuration& group, const Records& records = Held(28)) {
    last = 25;
    core.Stop("again", Cleared());
    state.configurations = group;
    Follow(master);
    link = core.link();
    Welcome welcome = Continue();
    welcome.configurations = group;
    Receive(welcome);
    Take(records);
    return core.commit();
  }
};

TEST_F(QuorumOfTwo, CommitsWhatItAndItsMasterHold) {
  EXPECT_EQ(CommitIn(Group(2)), 28u);
  EXPECT_EQ(CommitIn(Group(3)), 28u);
  EXPECT_EQ(CommitIn(Group(3), Held(27)), 27u);
  EXPECT_EQ(CommitIn(Group(3), Held(29)), 28u);
  EXPECT_EQ(CommitIn(Group(3), Held(0)), 20u);
}

TEST_F(QuorumOfTwo, WaitsForTheMastersCommitUnlessEveryConditionHolds) {
  EXPECT_EQ(CommitIn(Group(4)), 20u) << "C is 3";
  Configuration joint = Group(3);
  joint.before = Group(2).members;
  EXPECT_EQ(CommitIn(joint), 20u);
  for (const int absent : {0, 1}) {
    Configuration others = Group(4);
    others.members.erase(others.members.begin() + absent);
    EXPECT_EQ(CommitIn(others), 20u) << absent;
  }
  Records first = Held(28);
  first.commit = 0;
  EXPECT_EQ(CommitIn(Group(3), first), 0u);
  state.formed = false;
  EXPECT_EQ(CommitIn(Group(3)), 20u);
}

TEST_F(QuorumOfTwo, PutsOffItsAcknowledgementUntilTheMasterAsksForIt) {
  Receive(Continue());
  Records records = Held(28);
  records.ack_later = true;
  EXPECT_EQ(Find<SendAck>(Take(records)), nullptr);
  const SendAck* sent = Find<SendAck>(Receive(Records{.epoch = E(3)}));
  ASSERT_NE(sent, nullptr);
  EXPECT_EQ(sent->ack.held, 28u);
  EXPECT_EQ(sent->ack.seen, 1u);
}

TEST_F(DivergedReplica, KeepsItsOldStateUntilTheNewOneIsExact) {
  const MemberState before = state;
  const BeginStaging* begin = Find<BeginStaging>(Receive(Full()));
  ASSERT_NE(begin, nullptr);
  EXPECT_EQ(begin->begin_index, 30u);
  EXPECT_EQ(begin->keys_estimate, 1000u);
  ASSERT_TRUE((Precedes<KeepDropped, BeginStaging>(actions)));
  EXPECT_EQ(Find<KeepDropped>(actions)->after, 14u) << "15 to 25 are dropped";
  EXPECT_NE(Find<StageEntries>(Receive(Entries{"entries"})), nullptr);
  EXPECT_EQ(Find<StageEntries>(Receive(EntriesEnd{33}))->floor, UINT64_MAX) << "none will come";
  EXPECT_NE(Find<StageLog>(Receive(Log(31, 32))), nullptr);
  EXPECT_EQ(Find<CommitStaging>(Tick(2)), nullptr) << "33 is not there yet";
  EXPECT_NE(Find<StageLog>(Receive(Log(33, 35))), nullptr);
  EXPECT_EQ(state, before);
  EXPECT_TRUE(core.replacing());
  EXPECT_FALSE(core.linked());

  const CommitStaging* commit = Find<CommitStaging>(Tick(3));
  ASSERT_NE(commit, nullptr);
  EXPECT_EQ(commit->state, state);
  EXPECT_EQ(state.history, Full().history);
  EXPECT_TRUE(core.linked());
  EXPECT_EQ(core.counters().full_syncs, 1u);
}

TEST_F(DivergedReplica, IsNotExactBelowTheIndexOfItsHello) {
  Receive(Full());
  Receive(EntriesEnd{30});
  Welcome ahead = Full();
  EXPECT_NE(Find<CommitStaging>(Tick(2)), nullptr);

  // The master's log ended at 40 when it read the Hello, wherever its snapshot began.
  core.OnLinkClosed("", At(3), actions);
  Tick(1000);
  ahead.target = 40;
  Receive(ahead);
  Receive(EntriesEnd{30});
  Receive(Log(31, 39));
  EXPECT_EQ(Find<CommitStaging>(Tick(2)), nullptr);
  Receive(Log(40, 40));
  EXPECT_NE(Find<CommitStaging>(Tick(2)), nullptr);
}

// Regression test: the state was changed in the step of the last StageLog. If that action failed,
// the member had the new history with the old log, and reported a position that it did not have.
TEST_F(DivergedReplica, AFailureOfTheLastChunkLeavesTheOldState) {
  const MemberState before = state;
  Receive(Full());
  Receive(EntriesEnd{33});
  EXPECT_EQ(Find<CommitStaging>(Receive(Log(31, 33))), nullptr);
  core.OnApplyFailed("not records", At(1), Cleared());
  EXPECT_EQ(state, before);
  EXPECT_NE(Find<DropStaging>(actions), nullptr);
  EXPECT_EQ(Find<CommitStaging>(Tick(1000)), nullptr);
}

// Regression test: the end of the old log, which was longer than the new one, was acknowledged in
// the new epoch.
TEST_F(DivergedReplica, AcknowledgesTheNewLogOnlyWhenToldWhereItEnds) {
  Receive(Full());
  Receive(EntriesEnd{30});
  EXPECT_EQ(Find<SendAck>(Tick(500)), nullptr) << "the tick that commits";
  core.OnProgress({.last = 30, .held = 30, .durable = 30}, At(501), Cleared());
  ASSERT_NE(Find<SendAck>(actions), nullptr);
  EXPECT_EQ(Find<SendAck>(actions)->ack.held, 30u);
}

// --- A full sync that goes on

TEST_F(NewReplica, SaysWhatItHasReadOfAFullSyncWithoutATick) {
  Receive(Full());
  EXPECT_EQ(Find<SendAck>(Receive(Log(31, 33))), nullptr);
  Receive(Entries{std::string(SendWindow::kBytesMin / SendWindow::kSteps, 'e'), {}, 33});
  const SendAck* sent = Find<SendAck>(Receive(Log(34, 35)));
  ASSERT_NE(sent, nullptr);
  EXPECT_EQ(sent->ack.seen, 1u);
  EXPECT_FALSE(sent->ack.formed);
  EXPECT_EQ(Find<SendAck>(Receive(Log(36, 37))), nullptr);
}

TEST_F(NewReplica, IsStarvedUntilItsStreamHasDeliveredMoreThanSmallPackets) {
  EXPECT_TRUE(Find<SendAck>(Receive(Full()))->ack.starved);
  Receive(Log(31, 33));
  Receive(Entries{"entries", {}, 33});
  EXPECT_TRUE(Find<SendAck>(Tick(200))->ack.starved);
  Receive(Entries{std::string(64 << 10, 'e'), {}, 33}, 201);
  EXPECT_FALSE(Find<SendAck>(Tick(400))->ack.starved);
}

TEST_F(NewReplica, IsNotStarvedWhileALargeValueIsArriving) {
  Receive(Full());
  Receive(Arriving{});
  EXPECT_FALSE(Find<SendAck>(Tick(200))->ack.starved);
}

TEST_F(ReplicaTest, IsNotStarvedOnceItHasCaughtUp) {
  Receive(Continue());
  EXPECT_TRUE(Find<SendAck>(Tick(200))->ack.starved);
  last = 30;
  EXPECT_FALSE(Find<SendAck>(Tick(400))->ack.starved);
}

TEST_F(DivergedReplica, ResumesAFullSyncWhoseStreamBroke) {
  const engine::SnapshotCursor begin{.shard = 3, .table_cursor = 5};
  const engine::SnapshotCursor at{.shard = 7, .table_cursor = 9};
  Welcome welcome = Full();
  welcome.snapshot_begin = begin;
  Receive(welcome);
  Receive(Log(31, 33));
  Receive(Entries{"entries", at, 33});
  EXPECT_EQ(Find<StageEntries>(actions)->floor, 33u);
  core.OnLinkClosed("gone", At(2), Cleared());
  EXPECT_EQ(Find<DropStaging>(actions), nullptr);
  EXPECT_FALSE(core.replacing());

  const Dial* dial = Find<Dial>(Tick(1000));
  ASSERT_NE(dial, nullptr);
  ASSERT_TRUE(dial->hello.staged.has_value());
  EXPECT_EQ(dial->hello.staged->epoch, E(3));
  EXPECT_EQ(dial->hello.staged->last, 33u);
  EXPECT_EQ(dial->hello.staged->at.begin, begin);
  EXPECT_EQ(dial->hello.staged->at.at, at);
  EXPECT_FALSE(dial->hello.staged->snapshot_complete);

  welcome.resumed = true;
  welcome.from = 33;
  welcome.target = 40;
  Receive(welcome, 1001);
  EXPECT_EQ(Find<BeginStaging>(actions), nullptr);
  EXPECT_EQ(Find<KeepDropped>(actions), nullptr) << "kept already";
  EXPECT_NE(Find<SendAck>(actions), nullptr);
  EXPECT_NE(Find<StageEntries>(Receive(Entries{"more", begin, 35})), nullptr);
  Receive(EntriesEnd{35});
  EXPECT_NE(Find<StageLog>(Receive(Log(34, 39))), nullptr);
  EXPECT_EQ(Find<CommitStaging>(Tick(2)), nullptr) << "the master was at 40 at the second Hello";
  Receive(Log(40, 40));
  EXPECT_NE(Find<CommitStaging>(Tick(3)), nullptr);
  EXPECT_EQ(core.counters().full_syncs, 1u);
  EXPECT_EQ(core.counters().resumed_full_syncs, 1u);
}

TEST_F(DivergedReplica, ARepeatedReplicaOfKeepsTheStagedData) {
  Receive(Full());
  core.OnLinkClosed("gone", At(2), actions);
  Follow(master, 3);  // the sentinel repeats this
  EXPECT_EQ(Find<DropStaging>(actions), nullptr);
  ASSERT_NE(Find<Dial>(actions), nullptr) << "at once";
  EXPECT_TRUE(Find<Dial>(actions)->hello.staged.has_value());
}

TEST_F(DivergedReplica, AfterTheSnapshotOnlyTheLogIsMissing) {
  Receive(Full());
  Receive(EntriesEnd{33});
  core.OnLinkClosed("gone", At(2), Cleared());
  EXPECT_TRUE(Find<Dial>(Tick(1000))->hello.staged->snapshot_complete);
  Welcome welcome = Full();
  welcome.resumed = true;
  Receive(welcome);
  Receive(Log(31, 33));
  EXPECT_NE(Find<CommitStaging>(Tick(3)), nullptr);
}

TEST_F(DivergedReplica, UselessStagedDataAreDropped) {
  struct Case {
    const char* why;
    std::function<void()> happens;
  };
  const Case cases[] = {
      {"the master begins anew", [&] { Receive(Full()); }},
      {"the log is enough",
       [&] {
         last = 30;
         Receive(Continue());
       }},
      {"a rewind is enough", [&] { Receive(Rewind()); }},
      {"another end than what is staged",
       [&] {
         Welcome welcome = Full();
         welcome.resumed = true;
         welcome.from = 31;
         Receive(welcome);
       }},
      {"another master",
       [&] {
         Follow({E(4), "c", "c:1", IdOf("c")}, 1);
       }},
      {"a fence", [&] { core.Stop("fenced", Cleared()); }},
  };
  for (const Case& c : cases) {
    SCOPED_TRACE(c.why);
    core.Stop("the next case", actions);
    Follow(master, 0);
    Receive(Full());
    core.OnLinkClosed("gone", At(2), actions);
    Tick(1000);
    c.happens();
    EXPECT_EQ(Count<DropStaging>(actions), 1);
    EXPECT_FALSE((Precedes<BeginStaging, DropStaging>(actions)));
    last = 25;
  }
}

TEST_F(DivergedReplica, ASyncWithBadDataIsNotResumed) {
  Receive(Full());
  core.OnApplyFailed("not entries", At(2), Cleared());
  EXPECT_NE(Find<DropStaging>(actions), nullptr);
  EXPECT_FALSE(Find<Dial>(Tick(1000))->hello.staged.has_value());
}

// --- A replica that has freed its old data for a full sync

TEST_F(DivergedReplica, WhileItLoadsItsOldDataItOnlyTakesAFullSync) {
  loading = true;
  for (const Welcome& welcome : {Continue(), Rewind()}) {
    Receive(welcome);
    EXPECT_NE(Find<CloseLink>(actions), nullptr);
    EXPECT_EQ(Find<BeginRewind>(actions), nullptr);
    EXPECT_FALSE(core.linked());
    ASSERT_NE(Find<Dial>(Tick(100'000)), nullptr) << "it tries again";
  }
  EXPECT_NE(Find<BeginStaging>(Receive(Full())), nullptr);
}

// --- Rewinding

TEST_F(DivergedReplica, RewindsKeyByKeyThenByTheLog) {
  const MemberState before = state;
  Receive(Rewind());
  ASSERT_TRUE((Precedes<KeepDropped, BeginRewind>(actions)));
  EXPECT_EQ(Find<KeepDropped>(actions)->after, 14u);
  EXPECT_EQ(Find<KeepDropped>(actions)->history, before.history);
  EXPECT_EQ(Find<BeginRewind>(actions)->common, 14u);

  const SendToMaster* sent = Find<SendToMaster>(TailRead({"keys 2", "keys 1"}));
  ASSERT_NE(sent, nullptr);
  EXPECT_EQ(std::get<RewindKeys>(sent->message).records, "keys 1");
  EXPECT_TRUE(std::get<RewindKeys>(sent->message).more);
  EXPECT_NE(Find<StageEntries>(Receive(Entries{"entries"})), nullptr);
  sent = Find<SendToMaster>(Receive(EntriesEnd{31}));
  ASSERT_NE(sent, nullptr);
  EXPECT_EQ(std::get<RewindKeys>(sent->message).records, "keys 2");
  EXPECT_FALSE(std::get<RewindKeys>(sent->message).more);
  EXPECT_TRUE(Receive(EntriesEnd{33}).empty()) << "no entry: they are gone";

  EXPECT_NE(Find<StageLog>(Receive(Log(15, 32))), nullptr);
  EXPECT_EQ(Find<CommitStaging>(Tick(2)), nullptr) << "33 is not there yet";
  EXPECT_NE(Find<StageLog>(Receive(Log(33, 33))), nullptr);
  EXPECT_EQ(state, before);
  EXPECT_TRUE(core.replacing());
  EXPECT_FALSE(core.linked());
  const CommitStaging* commit = Find<CommitStaging>(Tick(3));
  ASSERT_NE(commit, nullptr);
  EXPECT_EQ(commit->state.history, Rewind().history);
  EXPECT_TRUE(core.linked());
  EXPECT_EQ(core.counters().rewinds, 1u);
  EXPECT_EQ(core.counters().full_syncs, 0u);
}

TEST_F(DivergedReplica, ARewindIsNotExactBelowTheIndexOfItsHello) {
  Welcome welcome = Rewind();
  welcome.target = 40;
  Receive(welcome);
  TailRead({"keys"});
  Receive(EntriesEnd{30});
  Receive(Log(15, 39));
  EXPECT_EQ(Find<CommitStaging>(Tick(2)), nullptr);
  Receive(Log(40, 40));
  EXPECT_NE(Find<CommitStaging>(Tick(3)), nullptr);
}

TEST_F(DivergedReplica, AfterARewindThatFailedItAsksForAFullSync) {
  const MemberState before = state;
  Receive(Rewind());
  core.OnApplyFailed("record 20 empties databases", At(1), Cleared());
  EXPECT_TRUE((Precedes<DropStaging, CloseLink>(actions)));
  EXPECT_EQ(state, before);
  Follow(master, 2);  // the sentinel repeats this
  const Dial* dial = Find<Dial>(actions);
  ASSERT_NE(dial, nullptr);
  EXPECT_TRUE(dial->hello.no_rewind);
  EXPECT_NE(Find<BeginStaging>(Receive(Full(), 1001)), nullptr);

  Follow({E(4), "c", "c:1", IdOf("c")}, 1002);
  EXPECT_FALSE(Find<Dial>(actions)->hello.no_rewind) << "another master";
}

TEST_F(DivergedReplica, ABrokenLinkIsNoReasonNotToRewind) {
  Receive(Rewind());
  TailRead({"keys"});
  core.OnLinkClosed("gone", At(1), Cleared());
  EXPECT_NE(Find<DropStaging>(actions), nullptr);
  EXPECT_FALSE(Find<Dial>(Tick(1000))->hello.no_rewind);
}

TEST_F(DivergedReplica, ARewindToAnotherPlaceThanItsOwnIsRefused) {
  for (const uint64_t from : {0, 13, 15, 25, 26}) {
    Welcome welcome = Rewind();
    welcome.from = from;
    EXPECT_NE(Find<CloseLink>(Receive(welcome)), nullptr) << from;
    EXPECT_EQ(Find<BeginRewind>(actions), nullptr) << from;
    Tick(100'000);
  }
}

TEST_F(DivergedReplica, AnOutOfOrderMessageEndsARewind) {
  struct Case {
    const char* why;
    enum { kBegun, kRequested, kAnswered } after;
    Message message;
  };
  const Case cases[] = {
      {"entries that nobody asked for", Case::kBegun, Entries{"e"}},
      {"their end", Case::kBegun, EntriesEnd{30}},
      {"records before the entries", Case::kRequested, Log(15, 15)},
      {"an end at nothing", Case::kRequested, EntriesEnd{0}},
      {"entries after their end", Case::kAnswered, Entries{"e"}},
      {"a second end", Case::kAnswered, EntriesEnd{30}},
      {"a gap", Case::kAnswered, Log(16, 16)},
      {"a second welcome", Case::kAnswered, Rewind()},
      {"keys", Case::kRequested, RewindKeys{"k"}},
  };
  for (const Case& c : cases) {
    SCOPED_TRACE(c.why);
    Receive(Rewind());
    if (c.after >= Case::kRequested) TailRead({"keys"});
    if (c.after >= Case::kAnswered) Receive(EntriesEnd{30});
    Receive(c.message);
    EXPECT_NE(Find<CloseLink>(actions), nullptr);
    EXPECT_NE(Find<DropStaging>(actions), nullptr);
    Tick(100'000);
  }
}

Configuration Changed() {
  Configuration changed = Group(3);
  changed.version = 2;
  changed.readers = {{"r", "r:1", NodeId{9}}};
  return changed;
}

TEST_F(ReplicaTest, AConfigurationIsOnDiskBeforeItsRecordIsApplied) {
  Receive(Continue());
  MessageReceived event{.link = link, .message = Log(26, 28), .configurations = {{27, Changed()}}};
  core.OnMessage(event, {.last = last, .held = last, .durable = last}, At(2), Cleared());
  EXPECT_TRUE((Precedes<Persist, Apply>(actions)));
  EXPECT_EQ(state.configurations.At(26), Group(3)) << "not in the log yet";
  EXPECT_EQ(state.configurations.At(27), Changed());
}

TEST_F(ReplicaTest, AConfigurationThatTheWelcomeHadCostsNothing) {
  Welcome welcome = Continue();
  welcome.configurations.Append(27, Changed());
  Receive(welcome);
  MessageReceived event{.link = link, .message = Log(26, 28), .configurations = {{27, Changed()}}};
  core.OnMessage(event, {.last = last, .held = last, .durable = last}, At(2), Cleared());
  EXPECT_EQ(Find<Persist>(actions), nullptr);
  EXPECT_NE(Find<Apply>(actions), nullptr);
}

// Regression test: a configuration that was recorded between the answer to the Hello and the
// beginning of the snapshot was in neither.
TEST_F(ReplicaTest, AFullSyncWhoseLogBeginsBehindItsHelloIsRefused) {
  Welcome welcome = Full();
  welcome.from = welcome.target + 1;
  Receive(welcome);
  EXPECT_EQ(Find<BeginStaging>(actions), nullptr);
  EXPECT_NE(Find<CloseLink>(actions), nullptr);
}

TEST_F(ReplicaTest, AWelcomeThatDoesNotFitEndsTheLink) {
  struct Case {
    const char* why;
    void (*change)(Welcome&);
  };
  const Case cases[] = {
      {"another epoch", [](Welcome& w) { w.epoch = E(4); }},
      {"another leader", [](Welcome& w) { w.epoch = E(3, NodeId{1}); }},
      {"an answer to an earlier start", [](Welcome& w) { w.nonce = 76; }},
      {"no lineage", [](Welcome& w) { w.lineage = Lineage{}; }},
      {"another lineage", [](Welcome& w) { w.lineage = Lineage{5}; }},
      {"a gap", [](Welcome& w) { w.from = 26; }},
      {"an overlap", [](Welcome& w) { w.from = 24; }},
      {"not its epoch's history",
       [](Welcome& w) {
         w.history = H({{1, 1}});
       }},
  };
  for (const Case& c : cases) {
    SCOPED_TRACE(c.why);
    const MemberState before = state;
    Welcome welcome = Continue();
    c.change(welcome);
    EXPECT_NE(Find<CloseLink>(Receive(welcome)), nullptr);
    EXPECT_EQ(state, before);
    EXPECT_FALSE(core.linked());
    Tick(100'000);  // dials again after any back-off
  }
}

TEST_F(ReplicaTest, AnOutOfOrderMessageEndsTheLink) {
  struct Case {
    const char* why;
    enum { kDialled, kStreaming, kStaging, kSnapshotEnded } after;
    Message message;
  };
  Records other_epoch = Log(26, 26);
  other_epoch.epoch = E(4);
  const Case cases[] = {
      {"records before the welcome", Case::kDialled, Log(26, 26)},
      {"entries before the welcome", Case::kDialled, Entries{"e"}},
      {"a second welcome", Case::kStreaming, Continue()},
      {"a gap", Case::kStreaming, Log(27, 27)},
      {"an overlap", Case::kStreaming, Log(25, 26)},
      {"backwards", Case::kStreaming, Log(26, 25)},
      {"another epoch", Case::kStreaming, other_epoch},
      {"entries", Case::kStreaming, Entries{"e"}},
      {"end of entries", Case::kStreaming, EntriesEnd{30}},
      {"a hello", Case::kStreaming, Hello{}},
      {"an ack", Case::kStreaming, ReplicaAck{}},
      {"a gap in the staged log", Case::kStaging, Log(32, 32)},
      {"an end at nothing", Case::kStaging, EntriesEnd{0}},
      {"entries after their end", Case::kSnapshotEnded, Entries{"e"}},
      {"a second end", Case::kSnapshotEnded, EntriesEnd{40}},
  };
  for (const Case& c : cases) {
    SCOPED_TRACE(c.why);
    if (c.after == Case::kStreaming) Receive(Continue());
    if (c.after >= Case::kStaging) Receive(Full());
    if (c.after == Case::kSnapshotEnded) Receive(EntriesEnd{31});
    Receive(c.message);
    EXPECT_NE(Find<CloseLink>(actions), nullptr);
    EXPECT_EQ(Count<DropStaging>(actions), c.after >= Case::kStaging ? 1 : 0);
    EXPECT_EQ(Find<Apply>(actions), nullptr);
    Tick(100'000);
  }
}

TEST_F(ReplicaTest, TheBackOffDoublesUntilAWelcome) {
  int64_t now = 1;
  for (int64_t pause : {20, 40, 80, 160, 320, 500, 500}) {
    Receive(Refused{.why = "not yet"}, now);
    EXPECT_EQ(Find<Dial>(Tick(now + pause / 2 - 1)), nullptr) << pause;
    EXPECT_NE(Find<Dial>(Tick(now + pause)), nullptr) << pause;
    now += pause;
  }
  Receive(Continue(), now);
  core.OnLinkClosed("gone", At(now), actions);
  EXPECT_NE(Find<Dial>(Tick(now + 20)), nullptr);
}

TEST_F(ReplicaTest, ReplicasThatLostTheirMasterDialAtDifferentMoments) {
  std::set<int64_t> moments;
  for (uint64_t nonce = 1; nonce <= 20; ++nonce) {
    ReplicaCore one(options, nonce, state);
    one.Follow(master, last, At(0), actions);
    for (int round = 0; round < 4; ++round) {  // the back-off then is 160 ms
      one.OnLinkClosed("gone", At(1000 * round), actions);
      for (int64_t ms = 1; ms <= 160; ++ms) {
        actions.clear();
        one.OnTick({.last = last}, At(1000 * round + ms), actions);
        if (Find<Dial>(actions) == nullptr) continue;
        if (round == 3) moments.insert(ms);
        break;
      }
    }
  }
  EXPECT_GT(moments.size(), 10u);
}

// Each new attempt costs the master work.
TEST_F(ReplicaTest, TheBackOffDoublesWhileNoFullSyncIsFinished) {
  int64_t now = 1;
  for (int64_t pause : {20, 40, 80, 160, 320, 500, 500}) {
    Receive(Full(), now);
    core.OnApplyFailed("not entries", At(now), Cleared());
    EXPECT_EQ(Find<Dial>(Tick(now + pause / 2 - 1)), nullptr) << pause;
    EXPECT_NE(Find<Dial>(Tick(now + pause)), nullptr) << pause;
    now += pause;
  }
  Receive(Full(), now);
  Receive(EntriesEnd{30}, now);
  ASSERT_NE(Find<CommitStaging>(Tick(now)), nullptr);
  core.OnLinkClosed("gone", At(now), actions);
  EXPECT_NE(Find<Dial>(Tick(now + 20)), nullptr);
}

// Regression test: a replica whose link was too slow for the log took one full sync after another.
TEST_F(ReplicaTest, TheFullSyncsOfANodeWithoutAVoteBackOff) {
  state.id = IdOf("z");
  int64_t now = 1;
  const auto expect_pause = [&](int64_t pause) {
    Receive(Full(), now);
    core.OnLinkClosed("the log is gone", At(now), Cleared());
    if (pause >= 1000) {
      EXPECT_EQ(Find<Dial>(Tick(now + pause - 1)), nullptr) << pause;
    }
    now += pause;
    EXPECT_NE(Find<Dial>(Tick(now)), nullptr) << pause;
  };
  for (const int64_t pause : {20, 1000, 2000, 4000, 8000, 8000}) expect_pause(pause);
  now += 60'000;
  expect_pause(500);
}

TEST_F(ReplicaTest, AnswersAHeartbeatSoThatNoTickHasTo) {
  Receive(Continue(), 0);
  EXPECT_NE(Find<SendAck>(Receive(Records{.epoch = E(3)}, 99)), nullptr);
  EXPECT_EQ(Find<SendAck>(Receive(Records{.epoch = E(3)}, 100)), nullptr);
  EXPECT_EQ(Find<SendAck>(Tick(223)), nullptr) << "the next heartbeat may be half a tick late";
  EXPECT_NE(Find<SendAck>(Tick(224)), nullptr);
}

TEST_F(ReplicaTest, ASilentMasterIsGivenUp) {
  Receive(Continue(), 1);
  EXPECT_EQ(Find<CloseLink>(Tick(1001)), nullptr);
  Receive(Records{.epoch = E(3)}, 1001);  // a heartbeat
  EXPECT_EQ(Find<CloseLink>(Tick(2001)), nullptr);
  EXPECT_NE(Find<CloseLink>(Tick(2002)), nullptr);
}

TEST_F(ReplicaTest, WaitsLongerForAMessageThatWasTooSlowUntilItHasCaughtUp) {
  Receive(Continue(), 0);
  ASSERT_NE(Find<CloseLink>(Tick(1001)), nullptr);
  ASSERT_NE(Find<Dial>(Tick(2000)), nullptr);
  Receive(Continue(), 2000);
  EXPECT_EQ(Find<CloseLink>(Tick(4000)), nullptr);
  Records backlog = Log(26, 30);
  backlog.end = 40;
  Receive(backlog, 4000);
  last = 30;
  EXPECT_EQ(Find<CloseLink>(Tick(6000)), nullptr);
  Receive(Log(31, 40), 6000);
  EXPECT_NE(Find<CloseLink>(Tick(7001)), nullptr);
}

TEST_F(ReplicaTest, AMasterWhoseLargeMessageIsArrivingIsNotSilent) {
  Receive(Full(), 1);
  for (int64_t ms = 500; ms <= 5000; ms += 500) {
    MessageReceived part{.link = link, .message = Arriving{}};
    core.OnMessage(part, {last, last, last}, At(ms), Cleared());
    EXPECT_TRUE(actions.empty());
    EXPECT_EQ(Find<CloseLink>(Tick(ms)), nullptr);
  }
}

// Regression test: no quorum confirmed the master's data, and the replica reported no lag.
TEST_F(ReplicaTest, APartOfALargeMessageTellsTheEndOfTheLogAndGetsItsRoundEchoed) {
  Receive(Continue());
  const SendAck* echo = Find<SendAck>(Receive(Arriving{.end = 40, .round = 7}));
  ASSERT_NE(echo, nullptr);
  EXPECT_EQ(echo->ack.round, 7u);
  EXPECT_EQ(echo->ack.held, last);
  EXPECT_EQ(core.master_last(), 40u);
  EXPECT_TRUE(Receive(Arriving{.end = 40, .round = 7}).empty());
}

TEST_F(ReplicaTest, IsInSyncOnlyWhileItsMasterSaysSoInTime) {
  const auto is_in_sync_after = [&](bool told, int64_t sent_ms, int64_t arrived_ms) {
    Receive(Records{.epoch = E(3), .sent_ns = At(sent_ms).ns, .in_sync = told}, arrived_ms);
    return core.in_sync();
  };
  Receive(Continue());
  EXPECT_FALSE(is_in_sync_after(false, 100, 100));
  EXPECT_TRUE(is_in_sync_after(true, 200, 200));
  EXPECT_FALSE(is_in_sync_after(true, 300, 600)) << "the report is outdated";
  EXPECT_TRUE(is_in_sync_after(true, 700, 700));
  Receive(Arriving{}, 1000);
  Tick(1050);
  EXPECT_TRUE(core.in_sync());
  Tick(1051);
  EXPECT_FALSE(core.in_sync()) << "the next report is stuck behind a large message";
}

TEST_F(ReplicaTest, AMasterThatNeverAnswersIsGivenUp) {
  // On a busy machine the master may need this long to authenticate the replica.
  EXPECT_EQ(Find<CloseLink>(Tick(3000)), nullptr);
  EXPECT_NE(Find<CloseLink>(Tick(3001)), nullptr);
}

TEST_F(ReplicaTest, AcknowledgesProgressAndGivesHeartbeats) {
  Receive(Continue());
  core.OnProgress({.last = 28, .held = 27, .durable = 26}, At(10), Cleared());
  const SendAck* ack = Find<SendAck>(actions);
  ASSERT_NE(ack, nullptr);
  EXPECT_EQ(ack->link, link);
  EXPECT_EQ(ack->ack.epoch, E(3));
  EXPECT_EQ(ack->ack.held, 27u);
  EXPECT_EQ(ack->ack.durable, 26u);
  EXPECT_TRUE(ack->ack.formed);
  EXPECT_EQ(Find<SendAck>(Tick(134)), nullptr);
  EXPECT_NE(Find<SendAck>(Tick(135)), nullptr);
}

TEST_F(ReplicaTest, SyncsTheRequestedRecordsThatItHolds) {
  Receive(Continue());
  Records records = Log(26, 28);
  records.sync = 30;
  const Actions& applied = Receive(records);
  ASSERT_TRUE((Precedes<Apply, RequestSync>(applied)));
  EXPECT_EQ(Find<RequestSync>(applied)->index, 28u);
  last = 28;
  EXPECT_EQ(Find<RequestSync>(Receive(Records{.epoch = E(3), .sync = 28})), nullptr)
      << "asked for already";
  EXPECT_EQ(Find<RequestSync>(Receive(Log(29, 29))), nullptr);
  last = 29;
  const RequestSync* heartbeat = Find<RequestSync>(Receive(Records{.epoch = E(3), .sync = 29}));
  ASSERT_NE(heartbeat, nullptr);
  EXPECT_EQ(heartbeat->index, 29u);
}

TEST_F(ReplicaTest, ANewStreamCanRepeatASyncRequest) {
  Receive(Continue());
  const Records ask{.epoch = E(3), .sync = 25};
  EXPECT_NE(Find<RequestSync>(Receive(ask)), nullptr);
  core.OnLinkClosed("gone", At(2), Cleared());
  Tick(100);
  Receive(Continue(), 101);
  EXPECT_NE(Find<RequestSync>(Receive(ask, 102)), nullptr);
}

TEST_F(ReplicaTest, WhileStagingNothingIsSynced) {
  Receive(Full());
  Records records = Log(31, 32);
  records.sync = 32;
  EXPECT_EQ(Find<RequestSync>(Receive(records)), nullptr);
}

TEST_F(ReplicaTest, WhileStagingItGivesHeartbeatsButAcknowledgesNothing) {
  Receive(Full());
  // The first sign of life comes before any slow action.
  ASSERT_TRUE((Precedes<SendAck, BeginStaging>(actions)));
  EXPECT_FALSE(Find<SendAck>(actions)->ack.formed);
  core.OnProgress({.last = 25, .held = 25, .durable = 25}, At(10), Cleared());
  EXPECT_TRUE(actions.empty());
  const SendAck* ack = Find<SendAck>(Tick(200));
  ASSERT_NE(ack, nullptr);
  EXPECT_FALSE(ack->ack.formed);
}

TEST_F(UnformedReplica, IsFormedWhenItHoldsWhatItsMasterHadAtItsHello) {
  Receive(Continue());  // its target is 30
  core.OnProgress({.last = 30, .held = 29, .durable = 0}, At(2), Cleared());
  EXPECT_FALSE(Find<SendAck>(actions)->ack.formed);
  EXPECT_EQ(Find<Persist>(actions), nullptr);
  core.OnProgress({.last = 30, .held = 30, .durable = 0}, At(3), actions);
  EXPECT_TRUE(state.formed);
  ASSERT_TRUE((Precedes<SendAck, Persist>(actions)));
  EXPECT_TRUE(std::get<SendAck>(actions.back()).ack.formed) << "after it is on disk";
}

TEST_F(NewReplica, TakesLineageHistoryAndMembersAndHasThemOnDisk) {
  const Persist* persist = Find<Persist>(Receive(Continue()));
  ASSERT_NE(persist, nullptr);
  EXPECT_EQ(persist->state.lineage, kLineage);
  EXPECT_EQ(persist->state.history, Continue().history);
  EXPECT_EQ(persist->state.configurations, Group(3));
  EXPECT_FALSE(persist->state.formed);
}

TEST_F(NewReplica, RefusesAGroupWhoseMembersAreNotThoseOfItsOptions) {
  Welcome welcome = Continue();
  welcome.from = last;
  Configuration theirs = Group(3);
  theirs.members[2].address = "elsewhere:1";
  welcome.configurations = theirs;
  Receive(welcome);
  EXPECT_EQ(Find<Persist>(actions), nullptr);
  EXPECT_NE(Find<CloseLink>(actions), nullptr);
  EXPECT_EQ(core.refusal(),
            "the group's members are a at a:1, b at b:1, c at elsewhere:1; the "
            "options of this node say a at a:1, b at b:1, c at c:1");
}

TEST_F(ReplicaTest, DoesNotFollowAGroupFromBeforeVersion05) {
  Configuration group = Group(3);
  group.protocol = kOldestProtocol - 1;
  Welcome welcome = Full();
  welcome.configurations = group;
  Receive(welcome);
  EXPECT_EQ(Find<Persist>(actions), nullptr);
  EXPECT_NE(Find<CloseLink>(actions), nullptr);
  EXPECT_NE(core.refusal().find("an earlier upgrade is unfinished"), std::string::npos);
}

TEST_F(ReplicaTest, StoppedInMidSyncItDropsWhatIsStaged) {
  Receive(Full());
  core.Stop("fenced", Cleared());
  EXPECT_TRUE((Precedes<DropStaging, CloseLink>(actions)));
  EXPECT_FALSE(core.following());
  EXPECT_TRUE(Tick(100'000).empty());
}

// --- Readiness

TEST_F(ReplicaTest, HasCaughtUpWhenItHasWhatTheMasterHadAtTheWelcome) {
  EXPECT_FALSE(core.HasCaughtUp(30)) << "it has only dialled";
  Receive(Continue());
  EXPECT_TRUE(core.linked());
  EXPECT_FALSE(core.HasCaughtUp(29));
  Receive(Log(26, 99));
  EXPECT_TRUE(core.HasCaughtUp(30)) << "later writes do not count";
  core.OnLinkClosed("reset", At(2), Cleared());
  EXPECT_FALSE(core.HasCaughtUp(99));
}

TEST_F(ChainedReplica, HasCaughtUpWhenItHasWhatTheMasterHadNotItsSource) {
  Receive(Continue());
  EXPECT_FALSE(core.HasCaughtUp(30));
  Receive(Records{.epoch = E(3), .end = 40});
  EXPECT_FALSE(core.HasCaughtUp(39));
  EXPECT_TRUE(core.HasCaughtUp(40));
}

// --- The master is lost during a full sync

class ReplicaThatLosesItsMaster : public ReplicaTest {
 protected:
  // Whether it gives the sync up after its stream has broken, and the next call has failed.
  bool GivesUp() {
    Receive(Full());
    core.OnLinkClosed("reset", At(2), Cleared());
    EXPECT_EQ(Find<DropStaging>(Tick(100)), nullptr) << "it may be resumed";
    EXPECT_NE(Find<Dial>(actions), nullptr);
    core.OnLinkClosed("connection refused", At(101), Cleared());
    return Find<DropStaging>(Tick(102)) != nullptr;
  }
};

TEST_F(ReplicaThatLosesItsMaster, LoadsItsOwnDataAgain) {
  loading = true;
  EXPECT_TRUE(GivesUp());
}

TEST_F(ReplicaThatLosesItsMaster, KeepsTheStagedDataIfItHasItsOwnInMemory) {
  EXPECT_FALSE(GivesUp());
}

TEST_F(ReplicaThatLosesItsMaster, DoesNotLoadDataThatAreKnownToBeDamaged) {
  loading = true;
  core.self_check().OnDigest({.index = 25});
  core.self_check().OnCheckResult({.index = 25, .majority = 1});
  ASSERT_TRUE(core.needs_repair());
  EXPECT_FALSE(GivesUp());
}

}  // namespace
}  // namespace vigil::replication
