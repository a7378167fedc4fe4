#include "replication/core/replication_core.h"

#include <functional>

#include "gtest/gtest.h"
#include "tests/replication/core/test_member.h"

namespace vigil::replication {
namespace {

// "a" is the master of epoch 2, which begins at index 11.
struct TestMaster : TestMember {
  explicit TestMaster(const Options& options = {}) : TestMember("a", options) { BecomeMaster(); }
  Actions Acked(LinkId link, uint64_t index) {
    return Receive(link, ReplicaAck{E(2), index, index, /*formed=*/true});
  }
  bool Linked(const std::string& name) const {
    return (*this)->master()->replicas().at(IdOf(name)).linked;
  }
};

// "a" follows "b", the master of epoch 2, and the stream is open.
struct TestReplica : TestMember {
  explicit TestReplica(bool full = false) : TestMember("a") {
    const History history = H({{1, 1}, {2, 11}});
    Follow("b", full ? WelcomeOf(history, 30, 30, full) : WelcomeOf(history, 10, 12));
  }
};

// --- The promise

TEST(Promise, IsOnDiskBeforeTheAnswer) {
  TestMember core("a");
  core.Step(FenceAsked{1, {E(2)}});
  EXPECT_TRUE((Precedes<Persist, AnswerFence>(core.actions)));
  EXPECT_EQ(core.on_disk.promise, E(2));

  core.Step(ReplicaOfAsked{1, {E(3), "b", "b:1", IdOf("b")}});
  EXPECT_TRUE((Precedes<Persist, Dial>(core.actions)));
  EXPECT_TRUE((Precedes<Persist, AnswerReplicaOf>(core.actions)));
  EXPECT_EQ(core.on_disk.promise, E(3));

  core.Receive(1, HelloOf("b", E(4)));
  EXPECT_TRUE((Precedes<Persist, Feed>(core.actions)));
  EXPECT_EQ(core.on_disk.promise, E(4));
}

TEST(Promise, IsThePairOfNumberAndLeader) {
  TestMember core("a");
  EXPECT_TRUE(core.Fence(E(2, NodeId{5})));
  EXPECT_FALSE(core.Fence(E(2, NodeId{4})));
  EXPECT_TRUE(core.Fence(E(2, NodeId{5}))) << "the same again";
  EXPECT_TRUE(core.Fence(E(2, NodeId{6})));
  EXPECT_NE(core.Promote(core.RequestFor(E(2, NodeId{5}))), "");
}

TEST(Promise, ALowerEpochIsRefusedAndChangesNothing) {
  TestMember core("a");
  EXPECT_TRUE(core.Fence(E(5)));
  const MemberState before = core.on_disk;
  EXPECT_FALSE(core.Fence(E(4)));
  EXPECT_NE(core.Promote(core.RequestFor(E(4))), "");
  EXPECT_FALSE(core.ReplicaOf(E(4), "b"));
  core.Receive(1, HelloOf("b", E(4)));
  const Feed* feed = Find<Feed>(core.actions);
  ASSERT_NE(feed, nullptr);
  EXPECT_EQ(std::get<Refused>(feed->answer).promise, E(5)) << "it is told";
  EXPECT_EQ(core->state(), before);
  EXPECT_EQ(core.on_disk, before);
}

TEST(Promise, NoEpochIsRefused) {
  TestMember core(Fresh("a"), 0);
  EXPECT_FALSE(core.Fence(Epoch{}));
  EXPECT_FALSE(core.ReplicaOf(Epoch{}, "b"));
  EXPECT_EQ(Find<Dial>(core.actions), nullptr);
  EXPECT_NE(core.Promote(core.RequestFor(Epoch{})), "");
}

TEST(Promise, IsRaisedByARefusalThatKnowsAHigherOne) {
  TestMember core("a");
  ASSERT_TRUE(core.ReplicaOf(E(2), "b"));
  core.FromUpstream(Refused{.promise = E(7), .why = "old"});
  EXPECT_EQ(core.on_disk.promise, E(7));
  EXPECT_FALSE(core->replica().following());
}

TEST(Promise, AnotherGroupsHelloDoesNotRaiseIt) {
  TestMember core("a");
  core.Receive(1, Hello{.group = "other", .name = "b", .epoch = E(9)});
  EXPECT_EQ(core->state().promise, E(1));
  // A forgotten node of an older group with the same name.
  core.Receive(
      2, Hello{.group = "g", .name = "b", .lineage = {5}, .epoch = E(9), .position = {E(9), 7}});
  EXPECT_EQ(core->state().promise, E(1));
}

// --- Promotion

TEST(Promotion, HistoryIsOnDiskBeforeTheGateOpensAndAnyoneLearnsOfIt) {
  TestMember core("a");
  ASSERT_TRUE(core.Fence(E(2)));
  EXPECT_EQ(core.Promote(core.RequestFor(E(2))), "");
  EXPECT_TRUE((Precedes<Persist, OpenGate>(core.actions)));
  EXPECT_TRUE((Precedes<OpenGate, AnswerPromote>(core.actions)));
  EXPECT_EQ(core.on_disk.history, H({{1, 1}, {2, 11}}));
  EXPECT_TRUE(core->is_master());
  EXPECT_FALSE(core->is_settled_master());
}

TEST(Promotion, CountsTheRecordsThatTheOldMasterHadAnnounced) {
  TestReplica core;
  core.FromUpstream(Records{.epoch = E(2), .end = 17});
  ASSERT_TRUE(core.Fence(E(3)));
  ASSERT_EQ(core.Promote(core.RequestFor(E(3))), "");
  EXPECT_EQ(core->missing_records(), 7u);
  EXPECT_EQ(TestMaster()->missing_records(), 0u) << "it had heard of none";
}

TEST(Promotion, IsRefusedUnlessEverythingIsAsTheLeaderWasTold) {
  struct Case {
    const char* why;
    std::function<void(TestMember&, PromoteRequest&)> change;
  };
  const Case cases[] = {
      {"its promise is", [](TestMember&, PromoteRequest& r) { r.epoch = E(3); }},
      {"its promise is", [](TestMember&, PromoteRequest& r) { r.epoch = E(2, NodeId{1}); }},
      {"its promise is", [](TestMember& c, PromoteRequest&) { c.Fence(E(3)); }},
      {"it restarted", [](TestMember&, PromoteRequest& r) { r.nonce = 76; }},
      {"it is at", [](TestMember&, PromoteRequest& r) { r.position.index = 9; }},
      {"it is at", [](TestMember&, PromoteRequest& r) { r.position.epoch = E(2); }},
      {"it is at", [](TestMember& c, PromoteRequest&) { c.Progress(12); }},
      {"its storage failed", [](TestMember& c, PromoteRequest&) { c.Step(StorageFailed{}); }},
  };
  for (const Case& c : cases) {
    TestMember core("a");
    ASSERT_TRUE(core.Fence(E(2)));
    PromoteRequest request = core.RequestFor(E(2));
    c.change(core, request);
    const std::string refusal = core.Promote(request);
    EXPECT_NE(refusal.find(c.why), std::string::npos) << refusal << c.why;
    EXPECT_EQ(Find<OpenGate>(core.actions), nullptr) << c.why;
    EXPECT_FALSE(core->is_master()) << c.why;
  }
}

TEST(Promotion, HappensOnceInAnEpoch) {
  TestMember core("a");
  ASSERT_TRUE(core.Fence(E(2)));
  const PromoteRequest request = core.RequestFor(E(2));
  EXPECT_EQ(core.Promote(request), "");
  core.Progress(11);
  EXPECT_NE(core.Promote(request), "") << "a duplicate";
  EXPECT_NE(core.Promote(core.RequestFor(E(2))), "") << "a second try";
  EXPECT_EQ(Find<OpenGate>(core.actions), nullptr);
  EXPECT_TRUE(core->is_master());
}

TEST(Promotion, OfAReplicaThatSawTheEpochIsRefused) {
  TestReplica core;
  EXPECT_NE(core.Promote(core.RequestFor(E(2))).find("has that epoch"), std::string::npos);
}

TEST(Promotion, OfAnUnformedMemberNeedsAllMembers) {
  MemberState lost = Formed("a", H({{1, 1}}), E(1));
  lost.formed = false;
  TestMember core(lost, 10);
  ASSERT_TRUE(core.Fence(E(2)));
  PromoteRequest request = core.RequestFor(E(2));
  EXPECT_EQ(core.Promote(request), "it has not caught up");
  request.all_members = true;
  EXPECT_EQ(core.Promote(request), "");
  EXPECT_TRUE(core.on_disk.formed) << "a promotion makes the chosen formed";
}

TEST(Promotion, InMidSyncIsRefusedEvenWithAllMembers) {
  TestReplica core(/*full=*/true);
  ASSERT_TRUE(core->replica().replacing());
  PromoteRequest request = core.RequestFor(E(2));
  request.all_members = true;
  EXPECT_NE(core.Promote(request).find("full sync"), std::string::npos);
}

TEST(Promotion, WaitsUntilTheMemberHasLoadedItsData) {
  TestMember core("a");
  core.Step(LogProgressed{.last = 10, .held = 10, .durable = 10, .loading = true});
  ASSERT_TRUE(core.Fence(E(2)));
  EXPECT_FALSE(core.view().exact);
  const PromoteRequest request = core.RequestFor(E(2));
  EXPECT_NE(core.Promote(request).find("loading"), std::string::npos);
  core.Progress(10);
  EXPECT_TRUE(core.view().exact);
  EXPECT_EQ(core.Promote(request), "");
}

// Regression test: it had the greatest position, so each election chose it again.
TEST(Promotion, OfAMemberThatAloneHasTheRecordOfItsRemovalIsAccepted) {
  Configuration joint = Group(2), final = Group(2);
  joint.before = Group(3).members;
  joint.version = 2;
  final.version = 3;
  MemberState leaving = Formed("c", H({{1, 1}}), E(1));
  leaving.configurations = final;
  TestMember core(leaving, 10);
  ASSERT_TRUE(core.Fence(E(2)));
  PromoteRequest request = core.RequestFor(E(2));
  EXPECT_NE(core.Promote(request), "");
  request.configuration = joint;
  EXPECT_EQ(core.Promote(request), "");
}

// Regression test: it tied for the greatest position, and had the lowest identity.
TEST(Promotion, OfAJoiningNodeThatLacksTheRecordOfItsAdmissionIsAccepted) {
  Configuration old = Group(2), joint = Group(3);
  joint.before = old.members;
  joint.version = old.version + 1;
  MemberState joining = Formed("c", H({{1, 1}}), E(1));
  joining.configurations = old;
  TestMember core(joining, 10);
  ASSERT_TRUE(core.Fence(E(2)));
  PromoteRequest request = core.RequestFor(E(2));
  EXPECT_NE(core.Promote(request), "");
  request.configuration = joint;
  EXPECT_EQ(core.Promote(request), "");
}

TEST(Promotion, OfAMemberThatTheGroupKnowsUnderAnotherIdentityIsRefused) {
  MemberState wiped = Formed("a", H({{1, 1}}), E(1));
  wiped.id = NodeId{99};
  TestMember core(wiped, 10);
  ASSERT_TRUE(core.Fence(E(2)));
  PromoteRequest request = core.RequestFor(E(2));
  request.all_members = true;
  EXPECT_NE(core.Promote(request).find("identity"), std::string::npos);
}

TEST(Promotion, AnEpochWithoutARecordLeavesNothingBehind) {
  // It was promoted in epoch 2, but killed before the epoch record was in the log.
  TestMember core(Formed("a", H({{1, 1}, {2, 11}}), E(2)), 10);
  EXPECT_EQ(core.view().position, (Position{E(1), 10}));
  EXPECT_EQ(core.view().history_epoch, E(1));
  ASSERT_TRUE(core.Fence(E(3)));
  EXPECT_EQ(core.Promote(core.RequestFor(E(3))), "");
  EXPECT_EQ(core.on_disk.history, H({{1, 1}, {3, 11}}));
}

TEST(Promotion, AmongRecordsFromBeforeVersion05RecordsTheProtocolOf05) {
  MemberState state = Formed("a", H({{1, 1}}), E(1));
  Configuration replayed = Group(3);
  replayed.protocol = kOldestProtocol - 1;
  state.configurations = replayed;
  TestMember core(state, 10);
  ASSERT_TRUE(core.Fence(E(2)));
  EXPECT_EQ(core.Promote(core.RequestFor(E(2))), "");
  EXPECT_EQ(core.on_disk.configurations.newest().protocol, kOldestProtocol);
}

// --- Bootstrap

TEST(Bootstrap, TheFirstMasterCreatesTheLineageAndRecordsTheMembers) {
  TestMember core(Fresh("a"), 0);
  EXPECT_FALSE(core.view().formed);
  ASSERT_TRUE(core.Fence(E(1)));
  PromoteRequest request = core.RequestFor(E(1));
  EXPECT_EQ(core.Promote(request), "it has not caught up");
  request.all_members = true;
  EXPECT_EQ(core.Promote(request), "");
  EXPECT_TRUE(core.on_disk.lineage);
  EXPECT_TRUE(core.on_disk.formed);
  EXPECT_EQ(core.on_disk.configurations.newest(), Group(3));
  EXPECT_EQ(core.on_disk.history, H({{1, 1}}));
  const OpenGate* open = Find<OpenGate>(core.actions);
  ASSERT_NE(open, nullptr);
  EXPECT_EQ(open->configuration_record, EncodeConfiguration(Group(3)));
}

// As a vigil-server does that gets REPLICAOF NO ONE during an upgrade.
TEST(Bootstrap, AFounderMayAskForThePreviousProtocol) {
  MemberState state = Fresh("a");
  Configuration first = state.configurations.newest();
  first.protocol = kProtocol - 1;
  state.configurations = first;
  TestMember core(state, 0);
  ASSERT_TRUE(core.Fence(E(1)));
  PromoteRequest request = core.RequestFor(E(1));
  request.all_members = true;
  EXPECT_EQ(core.Promote(request), "");
  EXPECT_EQ(core.on_disk.configurations.newest().protocol, kProtocol - 1);
}

TEST(Detach, AMemberBecomesTheOnlyOneOfANewLineage) {
  MemberState before = Fresh("a");
  Configuration group = Group(3);
  group.protocol = kProtocol - 1;
  before.configurations = group;
  before.lineage = TaggedLineage(NodeId{800}, 4);
  before.promise = E(1);
  before.history.Append(E(1), 1);
  TestMember core(before, 10);
  core.Step(DetachAsked{});
  EXPECT_NE(Find<OpenGate>(core.actions), nullptr);
  const MemberState& after = core.on_disk;
  EXPECT_NE(after.id, before.id);
  EXPECT_NE(after.lineage, before.lineage);
  EXPECT_EQ(after.lineage.value & kLineageTagMask, 4);
  EXPECT_EQ(after.configurations.newest().size(), 1);
  EXPECT_EQ(after.configurations.newest().protocol, kProtocol - 1);
  EXPECT_EQ(CommonIndex(before.history, 20, after.history, 20), 10);
}

TEST(Bootstrap, ARecordedConfigurationIsNotReplacedByTheLeaders) {
  TestMember core("a");
  ASSERT_TRUE(core.Fence(E(2)));
  PromoteRequest request = core.RequestFor(E(2));
  request.configuration = Group(5);
  EXPECT_EQ(core.Promote(request), "");
  EXPECT_EQ(core.on_disk.configurations.newest(), Group(3));
  EXPECT_EQ(Find<OpenGate>(core.actions)->configuration_record, "");
}

// --- The end of being master

TEST(SteppingDown, AMasterStopsAtAnythingOfAHigherEpoch) {
  const std::function<void(TestMember&)> reasons[] = {
      [](TestMember& c) { EXPECT_TRUE(c.Fence(E(3))); },
      [](TestMember& c) { EXPECT_TRUE(c.ReplicaOf(E(3), "b")); },
      [](TestMember& c) { c.Receive(9, HelloOf("b", E(3))); },
  };
  for (const auto& reason : reasons) {
    TestMaster core;
    core.Receive(1, HelloOf("c"));
    reason(core);
    EXPECT_FALSE(core->is_master());
    EXPECT_TRUE((Precedes<CloseGate, Persist>(core.actions)));
    EXPECT_TRUE((Precedes<CloseLink, Persist>(core.actions)));
    EXPECT_EQ(core.on_disk.promise, E(3));
  }
}

TEST(SteppingDown, ABrokenDiskEndsTheMasterRoleAndAllPromising) {
  TestMaster core;
  core.Step(StorageFailed{});
  EXPECT_NE(Find<CloseGate>(core.actions), nullptr);
  EXPECT_FALSE(core->is_master());
  EXPECT_FALSE(core.view().healthy);
  EXPECT_TRUE(core.Step(StorageFailed{}).empty()) << "told once";
  EXPECT_FALSE(core.Fence(E(3)));
  EXPECT_FALSE(core.ReplicaOf(E(3), "b"));
  EXPECT_NE(core.Promote(core.RequestFor(E(2))), "");
  core.Receive(1, HelloOf("b", E(9)));
  EXPECT_EQ(Find<Persist>(core.actions), nullptr);
}

TEST(SteppingDown, AnOldMasterNeverResumesItsEpoch) {
  TestMaster core;
  const PromoteRequest again = core.RequestFor(E(2));
  ASSERT_TRUE(core.Fence(E(3)));
  EXPECT_NE(core.Promote(again), "");
  EXPECT_NE(core.Promote(core.RequestFor(E(2))), "");
}

TEST(SteppingDown, AMasterThatRestartsIsAReplica) {
  TestMaster master;
  TestMember restarted(master.on_disk, 11);
  EXPECT_FALSE(restarted->is_master());
  EXPECT_EQ(restarted.view().position, (Position{E(2), 11}));
  EXPECT_NE(restarted.Promote(restarted.RequestFor(E(2))), "");
  EXPECT_FALSE(restarted->is_master());
}

TEST(SteppingDown, AMasterIsNoReplicaOfItsOwnEpochNorOfItself) {
  TestMaster core;
  EXPECT_FALSE(core.ReplicaOf(E(2), "b"));
  EXPECT_FALSE(core.ReplicaOf(E(3), "a"));
  EXPECT_TRUE(core->is_master());
}

// --- Master and replicas

TEST(Mastering, IsSettledWhenTheEpochRecordIsCommitted) {
  TestMaster core;
  core.Receive(1, HelloOf("b"));
  const Feed* feed = Find<Feed>(core.actions);
  ASSERT_NE(feed, nullptr);
  EXPECT_EQ(std::get<Welcome>(feed->answer).target, 11u);
  core.Acked(1, 10);
  EXPECT_FALSE(core->is_settled_master());
  core.Acked(1, 11);
  EXPECT_TRUE(core->is_settled_master());
  EXPECT_EQ(core->commit(), 11u);
}

TEST(Mastering, WithFsyncAlwaysOnlySyncedRecordsCountAsHeld) {
  TestMember core("a", {.all_synced = true});
  ASSERT_TRUE(core.Fence(E(2)));
  ASSERT_EQ(core.Promote(core.RequestFor(E(2))), "");
  core.Receive(1, HelloOf("b"));
  core.Receive(1, ReplicaAck{E(2), 11, 11, /*formed=*/true});
  // A power loss would take the record from this member, which would still count as formed.
  core.Step(LogProgressed{.last = 11, .held = 11, .durable = 10});
  EXPECT_EQ(core->commit(), 0u);
  core.Step(LogProgressed{.last = 11, .held = 11, .durable = 11});
  EXPECT_EQ(core->commit(), 11u);
}

TEST(Mastering, AcksOfALinkWithoutAHelloCountForNobody) {
  TestMaster core;
  core.Acked(1, 11);
  EXPECT_EQ(core->commit(), 0u);
}

TEST(Mastering, AReplicaHasOneStream) {
  TestMaster core;
  core.Receive(1, HelloOf("b"));
  core.Receive(2, HelloOf("b"));
  ASSERT_NE(Find<CloseLink>(core.actions), nullptr);
  EXPECT_EQ(Find<CloseLink>(core.actions)->link, 1u);
  core.Step(LinkClosed{1, "closed"});
  EXPECT_TRUE(core.Linked("b"));
  core.Step(LinkClosed{2, "closed"});
  EXPECT_FALSE(core.Linked("b"));
}

// Somebody has put back an older copy of its directory.
TEST(Mastering, AReplicaThatPretendsToHaveLostNothingIsRefused) {
  TestMaster core;
  Hello hello = HelloOf("b");
  hello.formed = true;
  core.Receive(1, hello);
  core.Acked(1, 11);
  core.Step(LinkClosed{1, "closed"});
  core.Receive(2, hello);  // at 10 again
  const Feed* feed = Find<Feed>(core.actions);
  ASSERT_NE(feed, nullptr);
  ASSERT_TRUE(std::holds_alternative<Refused>(feed->answer));
  EXPECT_TRUE(std::get<Refused>(feed->answer).old_copy);
  EXPECT_FALSE(core.Linked("b"));
  hello.formed = false;
  core.Receive(3, hello);
  EXPECT_TRUE(core.Linked("b"));
}

TEST(OldCopy, FollowsButNeitherPromisesNorLeads) {
  TestMember told("b");
  ASSERT_TRUE(told.ReplicaOf(E(2), "a"));
  told.FromUpstream(Refused{.promise = E(2), .why = "old", .old_copy = true});
  TestMember restarted(*DecodeMemberState(EncodeMemberState(told.on_disk)), 10);
  for (TestMember* core : {&told, &restarted}) {
    EXPECT_TRUE(core->view().old_copy);
    EXPECT_FALSE(core->view().formed);
    PromoteRequest request = core->RequestFor(E(2));
    request.all_members = true;
    EXPECT_NE(core->Promote(request), "");
    EXPECT_FALSE(core->Fence(E(3)));
    ASSERT_TRUE(core->ReplicaOf(E(3), "c"));
    EXPECT_NE(Find<Dial>(core->actions)->hello.id, core->view().id);
  }
}

// Regression test: the acknowledgements on a link counted for the sender of the last Hello.
TEST(Mastering, ASecondHelloEndsTheLink) {
  TestMaster core;
  core.Receive(1, HelloOf("b"));
  core.Receive(1, HelloOf("c"));
  EXPECT_EQ(Find<Feed>(core.actions), nullptr);
  EXPECT_EQ(Find<CloseLink>(core.actions)->link, 1u);
  EXPECT_FALSE(core.Linked("b"));
  EXPECT_FALSE(core.Linked("c"));
}

TEST(Mastering, ASilentReplicaIsClosedAndAMasterAloneIsIsolated) {
  TestMaster core;
  core.Receive(1, HelloOf("b"));
  core.now = At(450);  // the next tick is just within isolation_timeout
  EXPECT_TRUE(core.Step(Ticked{}).empty());
  EXPECT_FALSE(core->is_isolated());
  core.TickAt(451);
  EXPECT_TRUE(core->is_isolated());
  EXPECT_EQ(Find<CloseLink>(core.TickAt(1001))->link, 1u);
  EXPECT_TRUE(core->is_master()) << "isolated is not deposed";
}

// The default heartbeat and a pause of 300 ms add up to 467 ms.
TEST(Mastering, AMasterWhoseLogWasCommittedBearsASilenceOfTheWholeTimeout) {
  TestMaster core;
  core.Receive(1, HelloOf("b"));
  core.Receive(1, ReplicaAck{.epoch = E(2), .held = 11, .formed = true});
  core.TickAt(500);
  EXPECT_FALSE(core->is_isolated());
  core.TickAt(501);
  EXPECT_TRUE(core->is_isolated());
}

// The disk or the machine delayed this node, so it has not read the replica's messages yet.
TEST(Mastering, AStalledMasterDoesNotTimeOutItsReplicas) {
  TestMaster core;
  core.Receive(1, HelloOf("b"));
  core.now = At(5000);
  EXPECT_EQ(Find<CloseLink>(core.Step(Ticked{.stalled = true})), nullptr);
  EXPECT_TRUE(core->is_isolated()) << "it trusts its own writes less, not more";
  EXPECT_EQ(Find<CloseLink>(core.TickAt(6000)), nullptr);
  EXPECT_EQ(Find<CloseLink>(core.TickAt(6001))->link, 1u);
}

TEST(Mastering, RemembersAMemberThatIgnoresIntentsUntilItReturnsWithThisVersion) {
  TestMaster core;
  Hello old = HelloOf("b");
  old.keeps_intents = false;
  core.Receive(1, old);
  EXPECT_FALSE(core->all_keep_intents());
  core.Step(LinkClosed{1, "closed"});
  EXPECT_FALSE(core->all_keep_intents());
  core.Receive(2, HelloOf("b"));
  EXPECT_TRUE(core->all_keep_intents());
}

// "b" is in sync, and a write at index 12 has begun to wait for it at 10 ms.
struct AwaitingMaster : TestMaster {
  AwaitingMaster() {
    Receive(1, HelloOf("b"));
    Acked(1, 11);
    now = At(10);
    Step(LogProgressed{.last = 12, .held = 12, .durable = 12, .awaited = 12});
  }
  void TickAfterGap(int64_t ms) {
    now = now + absl::Milliseconds(ms);
    Step(TickAfter(absl::Milliseconds(ms), (*this)->options()));
  }
  bool WriteWaits() const { return (*this)->master()->commit_point().in_sync < 12; }
};

// Regression test: the master excluded its replicas, and refused writes as if it were isolated.
TEST(Mastering, ItsOwnPauseCountsAgainstNoReplica) {
  AwaitingMaster core;
  core.TickAfterGap(600);
  EXPECT_TRUE(core.WriteWaits());
  EXPECT_FALSE(core->is_isolated());
  for (int tick = 0; tick < 4; ++tick) core.TickAfterGap(50);
  EXPECT_FALSE(core.WriteWaits()) << "the time in which the master runs still counts";
  for (int tick = 0; tick < 5; ++tick) core.TickAfterGap(50);
  EXPECT_TRUE(core->is_isolated());
}

TEST(Mastering, AfterAPauseThatAllowsAFailoverItIsIsolatedUntilItHearsAQuorum) {
  AwaitingMaster core;
  core.TickAfterGap(2000);
  EXPECT_TRUE(core.WriteWaits());
  EXPECT_TRUE(core->is_isolated());
  core.Acked(1, 12);
  core.TickAfterGap(50);
  EXPECT_FALSE(core->is_isolated());
}

// Regression test: writes returned without the replicas while a secret was rotated.
TEST(Mastering, AWriteWaitsAMomentForAReplicaThatAuthenticatesAgain) {
  for (const bool returns : {true, false}) {
    AwaitingMaster core;
    EXPECT_NE(Find<CloseLink>(core.Receive(1, Reauthenticating{})), nullptr);
    core.Step(LinkClosed{1, "closed"});
    core.TickAt(200);
    EXPECT_TRUE(core.WriteWaits());
    if (returns) {
      core.Receive(2, HelloOf("b"));
      core.Acked(2, 11);
      EXPECT_TRUE(core.WriteWaits());
      core.Acked(2, 12);
    }
    core.TickAt(260);
    EXPECT_FALSE(core.WriteWaits());
    EXPECT_EQ(core->master()->replicas().at(IdOf("b")).in_sync, returns);
  }
}

TEST(Mastering, ANewMasterLacksReplicasUntilTheyAcknowledge) {
  TestMaster core({.min_replicas_to_write = 1});
  EXPECT_TRUE(core->lacks_replicas());
  core.Receive(1, HelloOf("b"));
  core.Step(Ticked{});
  EXPECT_TRUE(core->lacks_replicas());
  core.Acked(1, 10);
  EXPECT_FALSE(core->lacks_replicas()) << "before the next tick";
  EXPECT_EQ(core->good_replicas(), 1);
}

TEST(Mastering, SaysWhenItHasEnoughReplicasAndWhenTooFew) {
  TestMaster core({.min_replicas_to_write = 1});
  core.Receive(1, HelloOf("b"));
  EXPECT_FALSE(Find<Report>(core.Acked(1, 10))->warning);
  core.Step(LinkClosed{1, "closed"});
  EXPECT_TRUE(Find<Report>(core.Step(Ticked{}))->warning);
  EXPECT_TRUE(core->lacks_replicas());
  EXPECT_TRUE(core.Step(Ticked{}).empty()) << "reported once";
  core.Fence(E(3));
  EXPECT_FALSE(core->lacks_replicas()) << "a replica lacks none";
}

TEST(Mastering, ANewNumberOfReplicasHoldsBeforeTheNextTick) {
  TestMaster core({.min_replicas_to_write = 0});
  core.Step(OptionsChanged{{.min_replicas_to_write = 1}});
  EXPECT_TRUE(core->lacks_replicas());
  core.Step(OptionsChanged{{.min_replicas_to_write = 0}});
  EXPECT_FALSE(core->lacks_replicas());
}

TEST(Mastering, ShorterTimeOutsDoNotCountTheSilenceOfTheOldHeartbeat) {
  TestMaster core({.heartbeat = absl::Seconds(1),
                   .link_timeout = absl::Seconds(30),
                   .isolation_timeout = absl::Seconds(15)});
  core.Receive(1, HelloOf("b"));
  core.Acked(1, 10);
  core.TickAt(1050);
  core.Step(OptionsChanged{});
  EXPECT_EQ(Find<CloseLink>(core.TickAt(1100)), nullptr);
  EXPECT_FALSE(core->is_isolated());
  core.TickAt(1600);
  EXPECT_TRUE(core->is_isolated());
}

// --- Replica

TEST(Following, AFenceInMidSyncFallsBackToTheOldDataSet) {
  TestReplica core(/*full=*/true);
  EXPECT_FALSE(core.view().exact);
  const MemberState before = core->state();
  EXPECT_TRUE(core.Fence(E(3)));
  EXPECT_TRUE((Precedes<DropStaging, AnswerFence>(core.actions)));
  EXPECT_TRUE(core.view().exact);
  EXPECT_TRUE(core.view().formed);
  EXPECT_EQ(core.view().position, (Position{E(1), 10}));
  EXPECT_EQ(core->state().history, before.history);
  EXPECT_EQ(core.Promote(core.RequestFor(E(3))), "");
}

TEST(Following, AReplicaWithASlowHeartbeatAnswersAQuickOne) {
  TestReplica core;
  core.Step(OptionsChanged{{.heartbeat = absl::Seconds(1)}});
  for (const int ms : {100, 200, 300}) {
    core.now = At(ms);
    EXPECT_NE(Find<SendAck>(core.FromUpstream(Records{.epoch = E(2)})), nullptr);
  }
}

TEST(Following, MessagesFromAnAbandonedLinkAreIgnored) {
  TestReplica core;
  const LinkId link = core.upstream();
  ASSERT_TRUE(core.Fence(E(3)));
  EXPECT_TRUE(core.Receive(link, Records{.epoch = E(2), .first = 11, .last = 11, .records = "late"})
                  .empty());
  EXPECT_TRUE(core.Step(ApplyFailed{link, "late"}).empty());
  EXPECT_TRUE(core.Step(LinkClosed{link, "late"}).empty());
}

TEST(Following, AReplicaOfNobodyDoesNothingOnATick) {
  TestMember core("a");
  EXPECT_TRUE(core.TickAt(100'000).empty());
}

TEST(Following, ABrokenDiskEndsTheStream) {
  TestReplica core;
  core.Step(StorageFailed{});
  EXPECT_NE(Find<CloseLink>(core.actions), nullptr);
  EXPECT_FALSE(core->replica().following());
}

// Regression test: "a" has just become a member, but the master died before "a" got the record of
// that. The leader decides who counts, by the newest configuration; that of "a" may be older.
TEST(View, ANodeIsFormedBeforeItKnowsThatItIsAMember) {
  MemberState newcomer = Formed("a", H({{1, 1}}), E(1));
  newcomer.id = NodeId{99};
  EXPECT_TRUE(TestMember(newcomer, 10).view().formed);
}

TEST(View, ReportsTheStateThatASentinelNeeds) {
  const MemberView replica = TestReplica().view();
  EXPECT_EQ(replica.role, Role::kReplica);
  EXPECT_EQ(replica.master, "b");
  EXPECT_EQ(replica.epoch, E(2));
  EXPECT_TRUE(replica.linked);
  EXPECT_EQ(replica.position, (Position{E(1), 10}));
  EXPECT_EQ(replica.history_epoch, E(2));
  EXPECT_EQ(replica.nonce, kNonce);
  EXPECT_EQ(replica.address, "here:1");

  const MemberView master = TestMaster().view();
  EXPECT_EQ(master.role, Role::kMaster);
  EXPECT_EQ(master.master, "a");
  EXPECT_EQ(master.epoch, E(2));
  EXPECT_EQ(master.position, (Position{E(2), 11}));
}

}  // namespace
}  // namespace vigil::replication
