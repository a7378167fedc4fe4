// Tests of linearizable reads, which see every acknowledged write, with the cores alone.
#include <optional>

#include "gtest/gtest.h"
#include "tests/replication/core/test_member.h"

namespace vigil::replication {
namespace {

constexpr LinkId kLinkOfB = 1;
constexpr LinkId kLinkOfC = 2;
constexpr Token kRead = 41;
constexpr Token kCommit = 42;
constexpr Token kRecord = 43;
constexpr MonoTime kForever = MonoTime::InfiniteFuture();

struct ReadingMember : TestMember {
  using TestMember::TestMember;

  // The answer to `token` in the last step.
  const AnswerRead* Answer(Token token) const {
    for (const Action& action : actions) {
      const auto* answer = std::get_if<AnswerRead>(&action);
      if (answer != nullptr && answer->token == token) return answer;
    }
    return nullptr;
  }
  std::optional<ReadOutcome> Outcome(Token token) const {
    if (Answer(token) == nullptr) return std::nullopt;
    return Answer(token)->outcome;
  }
};

// "a" is the master of epoch 2, which begins at index 11. It has streams of "b" and "c".
class MasterReads : public testing::Test {
 protected:
  MasterReads() {
    a.BecomeMaster();
    a.Receive(kLinkOfB, HelloOf("b"));
    a.Receive(kLinkOfC, HelloOf("c"));
  }
  void Echo(LinkId link, uint64_t round, bool formed = true, uint64_t held = 10) {
    a.Receive(link, ReplicaAck{.epoch = E(2), .held = held, .formed = formed, .round = round});
  }
  uint64_t AskRead() {
    a.now = At(70);
    const auto* asked = Find<AskRound>(a.Step(ReadAsked{kRead, kForever}));
    return asked == nullptr ? 0 : asked->round;
  }

  ReadingMember a{"a"};
};

TEST_F(MasterReads, WaitForAReplicaThatHasPromisedNobodyElse) {
  const uint64_t round = AskRead();
  EXPECT_GT(round, 0u);
  EXPECT_EQ(a.Answer(kRead), nullptr);
  Echo(kLinkOfB, round);
  ASSERT_EQ(a.Outcome(kRead), ReadOutcome::kConfirmed);
  EXPECT_EQ(a.Answer(kRead)->epoch, E(2));
  EXPECT_EQ(a.Answer(kRead)->asked, At(70)) << "as fresh as when it was asked";
}

TEST_F(MasterReads, RoutineOnesShareARoundAtTheNextHeartbeat) {
  Echo(kLinkOfB, AskRead());
  EXPECT_EQ(Find<AskRound>(a.Step(ReadAsked{43, kForever, /*is_routine=*/true})), nullptr);
  a.Receive(kLinkOfC, ReplicaAck{.epoch = E(2), .formed = true, .read = 1, .routine_reads = 1});
  EXPECT_EQ(Find<AskRound>(a.actions), nullptr);
  a.TickAt(120);
  EXPECT_EQ(Find<AskRound>(a.actions), nullptr);
  a.TickAt(170);
  ASSERT_NE(Find<AskRound>(a.actions), nullptr);
  Echo(kLinkOfB, Find<AskRound>(a.actions)->round);
  EXPECT_EQ(a.Outcome(43), ReadOutcome::kConfirmed);
  EXPECT_NE(Find<SendReadIndex>(a.actions), nullptr);
}

TEST_F(MasterReads, ARoutineOneDoesNotDelayAnEarlierReadInTheSameMessage) {
  a.Receive(kLinkOfC, ReplicaAck{.epoch = E(2), .formed = true, .read = 2, .routine_reads = 1});
  EXPECT_NE(Find<AskRound>(a.actions), nullptr);
}

TEST_F(MasterReads, AnEchoThatIsUnformedOrOfAnotherEpochDoesNotCount) {
  const uint64_t round = AskRead();
  Echo(kLinkOfB, round, /*formed=*/false);
  EXPECT_EQ(a.Answer(kRead), nullptr);
  a.Receive(kLinkOfC, ReplicaAck{.epoch = E(1), .formed = true, .round = round});
  EXPECT_EQ(a.Answer(kRead), nullptr);
}

TEST_F(MasterReads, AnEchoOfARoundThatBeganEarlierDoesNotCount) {
  const uint64_t earlier = AskRead();
  a.Step(ReadAsked{43, kForever});
  Echo(kLinkOfB, earlier);
  EXPECT_NE(a.Answer(kRead), nullptr);
  EXPECT_EQ(a.Answer(43), nullptr);
}

TEST_F(MasterReads, AMasterThatStepsDownAnswersNoReadOfItsEpoch) {
  const uint64_t round = AskRead();
  a.Step(CommitAsked{kCommit, E(2), 11, kForever});
  a.Step(FenceAsked{3, {E(3)}});
  EXPECT_EQ(a.Outcome(kCommit), ReadOutcome::kChanged);
  Echo(kLinkOfB, round);
  EXPECT_EQ(a.Answer(kRead), nullptr) << "it waits for the next master";
}

TEST_F(MasterReads, TheDataReadMustBeCommittedInThisEpoch) {
  a.Step(CommitAsked{kCommit, E(2), 11, kForever});
  EXPECT_EQ(a.Answer(kCommit), nullptr);
  Echo(kLinkOfB, 0, true, /*held=*/11);
  EXPECT_EQ(a.Outcome(kCommit), ReadOutcome::kConfirmed);
  a.Step(CommitAsked{kCommit, E(1), 5, kForever});
  EXPECT_EQ(a.Outcome(kCommit), ReadOutcome::kChanged) << "of an epoch that is over";
}

TEST_F(MasterReads, FailAtOnceWhenTheMasterIsIsolated) {
  AskRead();
  a.TickAt(60'000);
  EXPECT_EQ(a.Outcome(kRead), ReadOutcome::kIsolated);
  a.Step(ReadAsked{kRead, kForever});
  EXPECT_EQ(a.Outcome(kRead), ReadOutcome::kIsolated) << "also the one that comes later";
}

TEST_F(MasterReads, FailAfterTheirDeadline) {
  a.Step(ReadAsked{kRead, At(100)});
  a.Step(CommitAsked{kCommit, E(2), 11, At(200)});
  a.TickAt(99);
  EXPECT_EQ(a.Answer(kRead), nullptr);
  a.TickAt(100);
  EXPECT_EQ(a.Outcome(kRead), ReadOutcome::kLate);
  EXPECT_EQ(a.Answer(kCommit), nullptr);
}

TEST_F(MasterReads, AnAbandonedReadIsNotAnswered) {
  const uint64_t round = AskRead();
  a.Step(ReadGivenUp{kRead});
  Echo(kLinkOfB, round);
  EXPECT_EQ(a.Answer(kRead), nullptr);
}

TEST_F(MasterReads, AReplicasReadGetsTheLogEndAtItsArrival) {
  a.Progress(15);
  a.Receive(kLinkOfB, ReplicaAck{.epoch = E(2), .held = 11, .formed = true, .read = 1});
  const auto* asked = Find<AskRound>(a.actions);
  ASSERT_NE(asked, nullptr);
  const uint64_t round = asked->round;
  a.Progress(20);
  Echo(kLinkOfC, round);
  const auto* told = Find<SendReadIndex>(a.actions);
  ASSERT_NE(told, nullptr);
  EXPECT_EQ(told->link, kLinkOfB);
  EXPECT_EQ(told->read, 1u);
  EXPECT_EQ(told->index, 15u);
}

// A group of one at its first start. The master is promoted before it has any record.
TEST(FirstMaster, AnswersReadsThatWaitedForItsPromotion) {
  MemberState fresh = Fresh("a");
  Configuration alone = fresh.configurations.newest();
  alone.members.resize(1);
  fresh.configurations = alone;
  ReadingMember a(fresh, 0);
  a.Step(ReadAsked{kRead, kForever});
  a.Fence(E(1));
  ASSERT_EQ(
      a.Promote({.epoch = E(1), .nonce = kNonce, .all_members = true, .configuration = Group(1)}),
      "");
  a.Progress(2);
  EXPECT_EQ(a.Outcome(kRead), ReadOutcome::kConfirmed);
}

// "b" follows "a", the master of epoch 2. The log of "b" ends at 12.
class ReplicaReads : public testing::Test {
 protected:
  ReplicaReads() {
    b.Follow("a", WelcomeOf(history, 10, 12));
    b.Progress(12);
  }
  void ReceiveReadIndex(uint64_t read, uint64_t index, uint64_t commit = 11) {
    b.FromUpstream(
        Records{.epoch = E(2), .commit = commit, .end = index, .read = read, .read_index = index});
  }

  const History history = H({{1, 1}, {2, 11}});
  ReadingMember b{"b"};
};

TEST_F(ReplicaReads, AskTheMasterAtOnce) {
  const auto* ack = Find<SendAck>(b.Step(ReadAsked{kRead, kForever}));
  ASSERT_NE(ack, nullptr);
  EXPECT_EQ(ack->ack.read, 1u);
  EXPECT_EQ(b.Answer(kRead), nullptr);
}

TEST_F(ReplicaReads, ARoutineOneTravelsWithTheNextAcknowledgement) {
  b.Step(ReadAsked{kRead, kForever});
  EXPECT_EQ(Find<SendAck>(b.Step(ReadAsked{43, kForever, /*is_routine=*/true})), nullptr);
  b.TickAt(400);
  const auto* ack = Find<SendAck>(b.actions);
  ASSERT_NE(ack, nullptr);
  EXPECT_EQ(ack->ack.read, 2u);
  EXPECT_EQ(ack->ack.routine_reads, 1u);
}

TEST_F(ReplicaReads, WaitUntilTheLogIsThere) {
  b.Step(ReadAsked{kRead, kForever});
  ReceiveReadIndex(1, 14);
  EXPECT_EQ(b.Answer(kRead), nullptr);
  b.Progress(13);
  EXPECT_EQ(b.Answer(kRead), nullptr);
  b.Progress(14);
  EXPECT_EQ(b.Outcome(kRead), ReadOutcome::kConfirmed);
}

TEST_F(ReplicaReads, AnAnswerToAnEarlierReadIsIgnored) {
  b.Step(ReadAsked{40, kForever});
  ReceiveReadIndex(1, 12);
  b.Step(ReadAsked{kRead, kForever});
  EXPECT_EQ(b.Answer(kRead), nullptr);
  ReceiveReadIndex(1, 12);
  EXPECT_EQ(b.Answer(kRead), nullptr);
  ReceiveReadIndex(2, 12);
  EXPECT_NE(b.Answer(kRead), nullptr);
}

TEST_F(ReplicaReads, EchoARoundAtOnceAndOnce) {
  const Records round{.epoch = E(2), .end = 12, .round = 5};
  const auto* ack = Find<SendAck>(b.FromUpstream(round));
  ASSERT_NE(ack, nullptr);
  EXPECT_EQ(ack->ack.round, 5u);
  EXPECT_EQ(Count<SendAck>(b.FromUpstream(round)), 0);
}

TEST_F(ReplicaReads, AskAgainOnTheNextStream) {
  b.Step(ReadAsked{kRead, At(5'000)});
  b.Step(CommitAsked{kCommit, E(2), 12, kForever});
  ReceiveReadIndex(1, 14);
  b.Step(LinkClosed{b.upstream(), "reset"});
  EXPECT_EQ(b.Outcome(kCommit), ReadOutcome::kChanged);
  b.Progress(14);
  EXPECT_EQ(b.Answer(kRead), nullptr) << "what another stream said is void";
  b.TickAt(1'000);  // dials
  const auto* ack = Find<SendAck>(b.FromUpstream(WelcomeOf(history, 14, 12)));
  ASSERT_NE(ack, nullptr);
  const uint64_t again = ack->ack.read;
  EXPECT_GT(again, 1u);
  ReceiveReadIndex(again, 14);
  EXPECT_NE(b.Answer(kRead), nullptr);
}

TEST_F(ReplicaReads, ReportThatThereIsNoMaster) {
  b.Step(ReadAsked{kRead, At(500)});
  b.Step(LinkClosed{b.upstream(), "reset"});
  b.TickAt(500);
  EXPECT_EQ(b.Outcome(kRead), ReadOutcome::kNoMaster);
}

TEST_F(ReplicaReads, ARecordIsWaitedFor) {
  b.Step(RecordAsked{kRecord, E(2), 14, kForever});
  b.Progress(13);
  EXPECT_EQ(b.Answer(kRecord), nullptr);
  b.Progress(14);
  EXPECT_EQ(b.Outcome(kRecord), ReadOutcome::kConfirmed);
}

// After a full sync that was given up. The log is complete, but not the data.
TEST_F(ReplicaReads, ARecordIsNotThereUntilTheDataAreLoaded) {
  b.Step(LogProgressed{.last = 14, .held = 14, .durable = 14, .loading = true});
  b.Step(RecordAsked{kRecord, E(2), 14, kForever});
  EXPECT_EQ(b.Answer(kRecord), nullptr);
  b.Progress(14);
  EXPECT_EQ(b.Outcome(kRecord), ReadOutcome::kConfirmed);
}

TEST_F(ReplicaReads, ARecordOfALaterEpochIsAwaitedAndAReplacedRecordIsLost) {
  b.Step(RecordAsked{40, E(3), 12, kForever});
  EXPECT_EQ(b.Answer(40), nullptr) << "this log may be the one that is replaced";
  b.Step(RecordAsked{kRecord, E(1), 12, kForever});
  EXPECT_EQ(b.Answer(kRecord), nullptr) << "epoch 2 has committed nothing";
  ReceiveReadIndex(0, 12, /*commit=*/11);
  b.Step(Ticked{});
  EXPECT_EQ(b.Outcome(kRecord), ReadOutcome::kLost);
}

TEST_F(ReplicaReads, ARecordOfAnotherEpochOfTheSameNumberIsNotThere) {
  ReceiveReadIndex(0, 12, /*commit=*/11);
  const Epoch rival{2, NodeId{E(2).leader.value + 1}};
  b.Step(RecordAsked{kRecord, rival, 12, kForever});
  EXPECT_EQ(b.Answer(kRecord), nullptr);
}

// Epoch 2 wrote at 12, and epoch 3 was won with a longer tail of epoch 1.
TEST(LostRecord, IsDetectedIfARecordOfAnOlderEpochHasItsIndex) {
  ReadingMember b{"b"};
  b.Follow("a", WelcomeOf(H({{1, 1}, {3, 15}}), 10, 15));
  b.Progress(15);
  b.FromUpstream(Records{.epoch = E(3), .commit = 15, .end = 15});
  b.Step(RecordAsked{kRecord, E(2), 12, kForever});
  EXPECT_EQ(b.Outcome(kRecord), ReadOutcome::kLost);
}

// A read that meets a switch waits with this question.
TEST_F(ReplicaReads, TheRecordBeforeTheFirstIsAlwaysThere) {
  ReceiveReadIndex(0, 12, /*commit=*/11);
  b.Step(RecordAsked{kRecord, Epoch{}, 0, kForever});
  EXPECT_EQ(b.Outcome(kRecord), ReadOutcome::kConfirmed);
}

TEST_F(ReplicaReads, TheDataReadAreCommittedWhenTheMasterSaysSo) {
  b.Step(CommitAsked{kCommit, E(2), 12, kForever});
  EXPECT_EQ(b.Answer(kCommit), nullptr);
  ReceiveReadIndex(0, 12, /*commit=*/12);
  EXPECT_EQ(b.Outcome(kCommit), ReadOutcome::kConfirmed);
}

// "b" is at 10 of epoch 1, and has dialled a master whose epoch 2 begins at 5.
class ReadsInAFullSync : public testing::Test {
 protected:
  ReadsInAFullSync() { b.ReplicaOf(E(2), "a"); }
  // Ends with the tick that switches to a log which ends at `last`.
  void SyncTo(uint64_t last) {
    b.FromUpstream(WelcomeOf(H({{1, 1}, {2, 5}}), last, last, /*full=*/true));
    b.FromUpstream(EntriesEnd{last});
    ASSERT_NE(Find<CommitStaging>(b.TickAt(50)), nullptr);
  }

  ReadingMember b{"b"};
};

// Regression test: while a read waited, the step that replaced the log acknowledged the end of the
// old log, which was longer. So the master assumed that "b" held records that it had not even sent.
TEST_F(ReadsInAFullSync, AReadThatWaitsDoesNotAcknowledgeTheOldLogsEnd) {
  b.Step(ReadAsked{kRead, kForever});
  SyncTo(8);
  EXPECT_EQ(Find<SendAck>(b.actions), nullptr) << "the tick that commits";
  ASSERT_NE(Find<SendAck>(b.Progress(8)), nullptr);
  EXPECT_EQ(Find<SendAck>(b.actions)->ack.held, 8u);
  EXPECT_NE(Find<SendAck>(b.actions)->ack.read, 0u) << "it asks all the same";
}

// The same if the new log ends where the old one did, so that its end does not change.
TEST_F(ReadsInAFullSync, AsksWithTheNextTickWhenItsLogHasTheSameEnd) {
  b.Step(ReadAsked{kRead, kForever});
  SyncTo(10);
  ASSERT_NE(Find<SendAck>(b.TickAt(51)), nullptr);
  EXPECT_NE(Find<SendAck>(b.actions)->ack.read, 0u);
}

// The new log has the same length, so its end does not change.
TEST_F(ReadsInAFullSync, FindsARecordInTheLogThatHasReplacedItsOwn) {
  b.Step(RecordAsked{kRecord, E(2), 10, kForever});
  SyncTo(10);
  EXPECT_EQ(b.Answer(kRecord), nullptr) << "the log's end is not known yet";
  b.TickAt(100);
  EXPECT_EQ(b.Outcome(kRecord), ReadOutcome::kConfirmed);
}

TEST_F(ReadsInAFullSync, FindsNoRecordOfALogThatCouldNotReplaceItsOwn) {
  b.Step(RecordAsked{kRecord, E(2), 10, kForever});
  SyncTo(10);
  b.Step(StorageFailed{.in_commit_staging = true});
  b.TickAt(100);
  EXPECT_EQ(b.Answer(kRecord), nullptr);
}

}  // namespace
}  // namespace vigil::replication
