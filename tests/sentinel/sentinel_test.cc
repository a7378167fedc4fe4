// Tests of the coordinator: whom it accepts, where it passes each event, and what it drops. The
// scripts test whole conversations.
#include "sentinel/sentinel.h"

#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/sentinel/fixtures.h"

namespace vigil::sentinel {
namespace {

using replication::FenceRequest;
using replication::MemberView;
using replication::PromoteRequest;
using replication::ReplicaOfRequest;
using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;
using testing::SizeIs;
using testing::StartsWith;

std::vector<std::string> Addressees(const std::vector<Action>& actions) {
  std::vector<std::string> names;
  for (const Ask& ask : Only<Ask>(actions)) names.push_back(ask.to);
  return names;
}

class SentinelTest : public testing::Test {
 protected:
  std::vector<Action> Step(const Event& event, int64_t ms) {
    return sentinel_.Step(event, own_, At(ms));
  }
  std::vector<Action> Receive(const Question& question, int64_t ms = 1) {
    return Step(QuestionAsked{1, question}, ms);
  }
  // Answers the newest ping to `view.name`.
  std::vector<Action> ReceivePong(const MemberView& view, int64_t ms) {
    return Step(Answered{view.name, pings_.at(view.name), Pong{view}}, ms);
  }
  // Advances the time, and remembers the pings that the core sends.
  std::vector<Action> Pass(int64_t ms) {
    std::vector<Action> actions = Step(TimePassed{}, ms);
    for (const auto& ask : Only<Ask>(actions)) {
      if (std::holds_alternative<Ping>(ask.question.body)) pings_[ask.to] = ask.round;
    }
    return actions;
  }
  // Advances the time. True if a ping carries an introduction.
  bool Introduces(int64_t ms) {
    bool any = false;
    for (const auto& ask : Only<Ask>(Pass(ms))) {
      const auto* ping = std::get_if<Ping>(&ask.question.body);
      any = any || (ping != nullptr && ping->introduction.has_value());
    }
    return any;
  }

  MemberView own_ = Formed("a", {kOne, 5});
  Sentinel sentinel_{OptionsFor("a"), {}, At(0)};
  std::map<std::string, uint64_t> pings_;
};

TEST_F(SentinelTest, PingsEveryPeerEveryPeriod) {
  EXPECT_THAT(Only<Ask>(Pass(0)), SizeIs(2));
  EXPECT_THAT(Only<Ask>(Pass(124)), IsEmpty());
  EXPECT_EQ(sentinel_.wake(), At(125));
  EXPECT_THAT(Only<Ask>(Pass(125)), SizeIs(2));
}

// Regression test: a group that could not elect a master pinged the last one again with each of its
// answers.
TEST_F(SentinelTest, PingsTheMasterAtOnceWhenAPeerBeginsToMissIt) {
  Pass(0);
  ReceivePong(Formed("c", {kOne, 5}), 1);
  ReceivePong(Master("b", kOne), 1);
  const Ping misses{.opinion = {.master_down = true, .epoch = kOne, .master = "b"}};
  const auto asked = [&](const std::string& from, int64_t ms) {
    return Only<Ask>(Receive(From(from, misses), ms));
  };
  EXPECT_THAT(asked("c", 2), SizeIs(1));
  EXPECT_THAT(asked("c", 3), IsEmpty()) << "it says so in each message";
  EXPECT_THAT(asked("b", 4), IsEmpty()) << "the master itself";
}

// Or a side with a quorum would let it fence them, and promote b.
TEST_F(SentinelTest, TellsOfATakeoverThatItsMemberHasNotCopiedYet) {
  own_.promise = kTwo;
  MemberView b = Master("b", kTwo);
  b.leap = kTwo;
  Pass(0);
  ReceivePong(b, 1);
  EXPECT_EQ(Only<Ask>(Pass(126)).at(0).question.leap, kTwo);
}

// Regression test: one failed ping made a copy of b's directory pass for b.
TEST_F(SentinelTest, DoubtsAMemberAtAnotherAddressUntilItIsDownAtItsOwn) {
  const auto is_trusted = [&](int64_t ms) {
    const Question ping = From("b", Ping{.address = "elsewhere:1"});
    return !std::get<Pong>(*Only<SendReply>(Receive(ping, ms)).at(0).answer).doubts;
  };
  Pass(0);
  ReceivePong(Formed("b", {kOne, 5}), 1);
  Pass(125);
  Step(AskFailed{.to = "b", .round = pings_.at("b")}, 126);
  EXPECT_FALSE(is_trusted(127));
  for (const int64_t ms : {250, 375, 500, 502}) Pass(ms);
  EXPECT_TRUE(is_trusted(503));
}

TEST_F(SentinelTest, PingsTheMasterAtOnceWhenItsStreamBreaks) {
  own_.master = "b";
  own_.linked = true;
  Pass(0);
  own_.linked = false;
  EXPECT_EQ(Addressees(Pass(1)), std::vector<std::string>{"b"});
  EXPECT_THAT(Only<Ask>(Pass(2)), IsEmpty());
}

TEST_F(SentinelTest, HandsOverOnlyForANodeOfTheGroupThatMeansItsEpoch) {
  own_ = Master("a", kOne);
  Pass(0);
  MemberView replica = Formed("b", own_.position);
  replica.epoch = kOne;
  replica.linked = true;
  ReceivePong(replica, 1);
  const auto begins = Contains(StartsWith("+handover"));
  const Ping asks{.handover = HandoverRequest{kOne, "b"}};
  EXPECT_THAT(Lines(Receive({"g", "x", {99}, asks})), Not(begins));
  EXPECT_THAT(Lines(Receive(From("b", Ping{.handover = HandoverRequest{{}, "b"}}))), Not(begins));
  EXPECT_THAT(Lines(Receive(From("b", asks))), begins);
}

TEST_F(SentinelTest, PingsAMissedPeerBackOnlyOnceAPeriod) {
  Pass(0);
  EXPECT_THAT(Only<Ask>(Receive(From("b", Ping{}), 1)), SizeIs(1));
  EXPECT_THAT(Only<Ask>(Receive(From("b", Ping{}), 2)), IsEmpty());
}

TEST_F(SentinelTest, AnswersAPingWithItsMember) {
  const auto replies = Only<SendReply>(Receive(From("b", Ping{})));
  ASSERT_THAT(replies, SizeIs(1));
  ASSERT_TRUE(replies[0].answer.ok());
  EXPECT_EQ(std::get<Pong>(*replies[0].answer).view.position, own_.position);
}

// This includes a node that believes to be a member. Regression test: a node that had been removed
// while it was down was refused as a stranger, and so never learned of its removal.
TEST_F(SentinelTest, ANonMemberIsAnsweredButItsReportsAreIgnored) {
  const auto actions = Receive({"g", "x", {99}, Ping{.epoch = 77, .opinion = {}}});
  const auto replies = Only<SendReply>(actions);
  ASSERT_THAT(replies, SizeIs(1));
  ASSERT_TRUE(replies[0].answer.ok());
  EXPECT_EQ(std::get<Pong>(*replies[0].answer).view.configuration.members.size(), 3u);
  EXPECT_LT(sentinel_.status(At(1)).epoch, 77u);
  EXPECT_TRUE(absl::IsPermissionDenied(
      Only<SendReply>(Receive({"g", "x", {99}, VoteRequest{.number = 2}}))[0].answer.status()));
}

TEST(SentinelOfANewcomer, ContactsItsJoinAddressesAndThenTheMembers) {
  Options options = OptionsFor("d");
  options.members.clear();
  options.address = "d:1";
  options.join = {"b:1"};
  Sentinel sentinel(options, {}, At(0));
  const MemberView own = Empty("d");
  auto asks = Only<Ask>(sentinel.Step(TimePassed{}, own, At(0)));
  ASSERT_THAT(asks, SizeIs(1));
  EXPECT_EQ(asks[0].address, "b:1");
  EXPECT_TRUE(std::holds_alternative<Ping>(asks[0].question.body));
  EXPECT_NE(sentinel.status(At(0)).unavailable_reason, "");
  sentinel.Step(Answered{asks[0].to, asks[0].round, Pong{Formed("b", {kOne, 5})}}, own, At(10));
  asks = Only<Ask>(sentinel.Step(TimePassed{}, own, At(11)));
  ASSERT_THAT(asks, SizeIs(3)) << "a, b and c";
  for (const auto& ask : asks) {
    EXPECT_TRUE(std::holds_alternative<Ping>(ask.question.body));
  }
  EXPECT_THAT(sentinel.status(At(11)).unavailable_reason, Not(HasSubstr("to join")));
}

TEST(SentinelOfANewcomer, SaysOnceWhyItIsRefused) {
  Options options = OptionsFor("d");
  options.members.clear();
  options.address = "d:1";
  options.join = {"b:1"};
  Sentinel sentinel(options, {}, At(0));
  const MemberView own = Empty("d");
  const Ask ask = Only<Ask>(sentinel.Step(TimePassed{}, own, At(0))).at(0);
  const AskFailed refused{ask.to, Topic::kPing, ask.round, Failure::kRejected, "another version"};
  EXPECT_THAT(Lines(sentinel.Step(refused, own, At(1))),
              testing::Contains("-peer-refused another version"));
  EXPECT_THAT(Lines(sentinel.Step(refused, own, At(2))), IsEmpty());
}

// Regression test: a node that had promised a higher epoch in a failover that failed, and was then
// removed, could not come back before the next failover.
TEST_F(SentinelTest, AJoiningNodeThatCannotFollowTheMasterBringsAFailover) {
  int64_t ms = 0;
  const auto is_down_while = [&](const Question& asks) {
    for (const int64_t end = ms + 1000; ms < end; ms += 125) {
      Pass(ms);
      Receive(asks, ms);
      ReceivePong(Master("b", kOne), ms + 1);
      ReceivePong(Formed("c", {kOne, 5}), ms + 1);
    }
    return sentinel_.status(At(ms)).master_down;
  };
  EXPECT_FALSE(is_down_while(From("d", Ping{.epoch = 2})));
  EXPECT_FALSE(is_down_while(From("b", Ping{.awaited = kTwo}))) << "a member";
  EXPECT_TRUE(is_down_while(From("d", Ping{.awaited = kTwo})));
  EXPECT_FALSE(is_down_while(From("d", Ping{}))) << "it no longer waits";
}

TEST_F(SentinelTest, ALoneSurvivorReportsHowToRecover) {
  for (int64_t ms = 0; ms <= 1000; ms += 125) Pass(ms);
  const std::string unavailable_reason = sentinel_.status(At(1000)).unavailable_reason;
  EXPECT_THAT(unavailable_reason, StartsWith("waiting for b, c: 1 of 3 members are present, 1 with "
                                             "complete data; needed: 2"));
  EXPECT_THAT(unavailable_reason, HasSubstr("recover the group"));
}

TEST_F(SentinelTest, ItSaysWhyEachPeerIsDown) {
  for (int64_t ms = 0; ms < 500; ms += 125) Pass(ms);
  Step(AskFailed{"b", Topic::kPing, pings_.at("b"), Failure::kOther, "no DNS"}, 400);
  EXPECT_EQ(sentinel_.status(At(400)).peers[0].down_reason, "") << "not yet";
  const std::vector<std::string> lines = Lines(Pass(500));
  EXPECT_THAT(lines, Contains(testing::EndsWith(" (no DNS)")));
  EXPECT_THAT(lines, Contains(testing::EndsWith(" (no answer for 500ms)")));
  EXPECT_EQ(sentinel_.status(At(500)).peers[0].down_reason, "no DNS");
  ReceivePong(Formed("b", {kOne, 5}), 501);
  EXPECT_EQ(sentinel_.status(At(501)).peers[0].down_reason, "");
}

TEST_F(SentinelTest, ThereIsAnUnavailableReasonUntilAMasterHasAQuorumInReach) {
  Pass(0);
  ReceivePong(Formed("c", {kOne, 5}), 1);
  EXPECT_THAT(sentinel_.status(At(1)).unavailable_reason, HasSubstr("b has not answered yet"));
  ReceivePong(Master("b", kOne), 2);
  EXPECT_EQ(sentinel_.status(At(2)).unavailable_reason, "");
}

TEST_F(SentinelTest, AnOldCopyGivesNoVote) {
  own_.old_copy = true;
  const auto replies = Only<SendReply>(Receive(From("b", VoteRequest{.number = 2})));
  ASSERT_THAT(replies, SizeIs(1));
  EXPECT_THAT(std::get<VoteReply>(*replies[0].answer).refusal, HasSubstr("old copy"));
}

TEST_F(SentinelTest, AnOldCopyIsNotOneOfAllMembers) {
  own_.formed = false;
  MemberView old = Formed("b", {kOne, 5});
  old.formed = false;
  old.old_copy = true;
  Pass(0);
  ReceivePong(old, 1);
  ReceivePong(Formed("c", {kOne, 5}), 1);
  EXPECT_THAT(sentinel_.status(At(1)).unavailable_reason,
              StartsWith("waiting for b: 2 of 3 members are present, 1 with "
                         "complete data; needed"));
}

// Nodes without a disk that restart together lose their votes together.
TEST(SentinelOfAReborn, AMemberWithANewIdentityReportsHowToRecover) {
  Options options = OptionsFor("b");
  options.id = {99};
  Sentinel sentinel(options, {}, At(0));
  MemberView own = Formed("b", {kOne, 5});
  own.id = options.id;
  sentinel.Step(TimePassed{}, own, At(0));
  const std::string unavailable_reason = sentinel.status(At(0)).unavailable_reason;
  EXPECT_THAT(unavailable_reason, HasSubstr("the group knows 'b' under another id"));
  EXPECT_THAT(unavailable_reason, HasSubstr("recover the group"));
}

struct StrangerRow {
  Question question;
  const char* why;
};

TEST_F(SentinelTest, ForeignNodesAreRefusedAndReportedOnce) {
  const StrangerRow rows[] = {
      {{"other", "b", IdOf("b"), Ping{}}, "another group"},
      {{"g", "x", {99}, VoteRequest{.number = 2}}, "no member"},
      {{"g", "a", IdOf("a"), Ping{}}, "this node itself"},
      {{"g", "b", IdOf("b"), Ping{}, "c"}, "is meant for another node"},
      {From("c", FenceRequest{kTwo}), "fences for an epoch that b leads"},
      {From("c", PromoteRequest{.epoch = kTwo}), "promotes for it"},
      {From("c", ReplicaOfRequest{.epoch = kTwo}), "repoints for it"},
  };
  for (const StrangerRow& row : rows) {
    const auto actions = Receive(row.question);
    const auto replies = Only<SendReply>(actions);
    ASSERT_THAT(replies, SizeIs(1)) << row.why;
    EXPECT_TRUE(absl::IsPermissionDenied(replies[0].answer.status())) << row.why;
    EXPECT_THAT(Only<PassToMember>(actions), IsEmpty()) << row.why;
    EXPECT_THAT(Lines(Receive(row.question)), Not(Contains(StartsWith("-request-rejected"))))
        << row.why << ": announced once";
  }
  int reported = 0;
  for (int i = 0; i < 100; ++i) {
    const auto lines = Lines(Receive({"g", "x" + std::to_string(i), {99}, VoteRequest{}}));
    reported += static_cast<int>(lines.size());
  }
  EXPECT_LT(reported, 20) << "a stranger cannot fill the log with made-up names";
}

TEST_F(SentinelTest, APeerThatRefusesAccessIsReportedOnceAndNotConsideredDead) {
  const auto refused = [&](int64_t ms) {
    return Step(AskFailed{"b", Topic::kPing, pings_.at("b"), Failure::kRejected,
                          "b:1 refused this node: no"},
                ms);
  };
  Pass(0);
  ReceivePong(Formed("b", {kOne, 5}), 1);
  int told = 0;
  for (int64_t ms = 125; ms <= 250; ms += 125) {
    Pass(ms);
    for (const std::string& line : Lines(refused(ms + 1))) {
      EXPECT_THAT(line, testing::EndsWith("b:1 refused this node: no"));
      EXPECT_THAT(line, StartsWith("-peer-refused"));
      ++told;
    }
  }
  EXPECT_EQ(told, 1);
  const PeerReport b = sentinel_.status(At(252)).peers[0];
  EXPECT_EQ(b.refusal, "b:1 refused this node: no");
  EXPECT_FALSE(b.sdown) << "it is there";
  EXPECT_THAT(sentinel_.status(At(252)).candidates,
              testing::Contains(
                  testing::Field(&Candidate::ineligible_reason, StartsWith("is refused (b:1"))));
  Pass(375);
  ReceivePong(Formed("b", {kOne, 5}), 376);
  EXPECT_EQ(sentinel_.status(At(377)).peers[0].refusal, "");
}

// Regression test: each read replica was reported as a node under another identity.
TEST_F(SentinelTest, AReadReplicaIsNotReportedAsRefused) {
  replication::Configuration& group = own_.configuration;
  group.readers.push_back(group.members.back());
  group.members.pop_back();
  MemberView c = Formed("c", {kOne, 5});
  c.configuration = group;
  Pass(0);
  ReceivePong(c, 1);
  EXPECT_EQ(sentinel_.status(At(2)).peers.at(1).refusal, "");
  c.id = NodeId{77};
  Pass(500);  // its next turn
  ReceivePong(c, 501);
  EXPECT_THAT(sentinel_.status(At(502)).peers.at(1).refusal, HasSubstr("another identity"));
}

// While this node was down, c was replaced by d, and then b died. So it knows no running member,
// and would refuse d for ever.
TEST_F(SentinelTest, ANewlyAddedMemberIntroducesItself) {
  const MemberView d = Formed("d", {kOne, 9}, {"a", "b", "d"});
  Receive(From("d", Ping{.introduction = d}));
  const auto asked = Addressees(Step(TimePassed{}, 2));
  EXPECT_THAT(asked, Contains("d"));
  EXPECT_THAT(asked, Not(Contains("c")));
  EXPECT_TRUE(Only<SendReply>(Receive(From("d", VoteRequest{.number = 2}), 3))[0].answer.ok());
}

// Regression test: two sides that had no member in common each went on as a group.
TEST(SentinelAfterATakeover, TheOtherSideIntroducesItself) {
  Options options = OptionsFor("a");
  options.takeover_after = absl::Seconds(1);
  Sentinel sentinel(options, {}, At(0));
  const MemberView own = Master("a", kOne);
  MemberView x = Master("x", kTwo);
  x.configuration = Recorded({"x"});
  x.configuration.recovery = kTwo;
  sentinel.Step(QuestionAsked{1, From("x", Ping{.introduction = x})}, own, At(1));
  EXPECT_THAT(Addressees(sentinel.Step(TimePassed{}, own, At(2))), Contains("x"));
}

// Regression test: the group ignored that master for ever, so both sides kept accepting writes.
TEST(SentinelAfterATakeover, AProvisionalMasterIsHeardOnlyOnceItHasTakenOver) {
  Options options = OptionsFor("a");
  options.takeover_after = absl::Seconds(1);
  Sentinel sentinel(options, {}, At(0));
  const MemberView own = Master("a", kOne);
  MemberView x = Master("x", kTwo);
  x.leap = kTwo;
  const auto monitored_after_ping = [&](int ms) {
    Question ping = From("x", Ping{.introduction = x});
    ping.leap = x.leap;
    sentinel.Step(QuestionAsked{1, ping}, own, At(ms));
    return Addressees(sentinel.Step(TimePassed{}, own, At(ms + 1)));
  };
  x.configuration = Recorded({"a", "x"});
  EXPECT_THAT(monitored_after_ping(1), Not(Contains("x")));
  x.configuration = Recorded({"x"});
  x.configuration.recovery = kTwo;
  EXPECT_THAT(monitored_after_ping(3), Contains("x"));
}

// A backup of this data set was restored, while the original group continues.
TEST_F(SentinelTest, AGroupWithoutThisNodeChangesNothingHere) {
  Receive(From("x", Ping{.introduction = Formed("x", {kTwo, 99}, {"x", "b"})}));
  const auto asked = Addressees(Pass(250));
  EXPECT_THAT(asked, Not(Contains("x")));
  EXPECT_THAT(asked, Contains("c"));
}

// A backup was restored at the address of b, and has elected itself there.
TEST_F(SentinelTest, AForeignGroupIsNotFollowed) {
  Pass(0);
  MemberView restored = Master("b", kTwo);
  restored.id = NodeId{99};
  restored.configuration.members = {{"b", AddressOf("b"), restored.id}};
  EXPECT_THAT(Only<PassToMember>(ReceivePong(restored, 1)), IsEmpty());
  EXPECT_THAT(Only<Ask>(Pass(125)), SizeIs(2)) << "c is still monitored";
}

TEST_F(SentinelTest, IntroducesItselfToAPeerThatDoesNotKnowIt) {
  EXPECT_FALSE(Introduces(0));
  ReceivePong(Formed("b", {kOne, 5}), 1);
  EXPECT_FALSE(Introduces(125));
  ReceivePong(Formed("b", {kOne, 3}, {"b", "c", "e"}), 126);
  EXPECT_TRUE(Introduces(250));
}

// The options of b are from a time before this node was a member.
TEST_F(SentinelTest, OnlyAMasterWithAMajorityIntroducesItselfToAWipedMember) {
  MemberView wiped = Wiped("b");
  wiped.configuration = Names({"b", "e"});
  Pass(0);
  ReceivePong(wiped, 1);
  own_ = Master("a", kOne);
  EXPECT_FALSE(Introduces(125)) << "c has not answered";
  ReceivePong(Formed("c", {kOne, 5}), 126);
  EXPECT_TRUE(Introduces(250));
  own_ = Formed("a", {kOne, 5});
  EXPECT_FALSE(Introduces(375));
}

TEST_F(SentinelTest, ALeadersRequestsArePassedToTheMember) {
  for (const Question::Body& body :
       {Question::Body(FenceRequest{kTwo}), Question::Body(PromoteRequest{.epoch = kTwo}),
        Question::Body(ReplicaOfRequest{.epoch = kTwo})}) {
    EXPECT_THAT(Only<PassToMember>(Receive(From("b", body))), SizeIs(1));
  }
}

TEST_F(SentinelTest, AVoteIsSavedBeforeItIsAnswered) {
  const auto actions = Receive(From("b", VoteRequest{.pre = false, .number = 2}));
  size_t saved = actions.size();
  size_t replied = 0;
  for (size_t i = 0; i < actions.size(); ++i) {
    if (std::holds_alternative<SaveState>(actions[i])) saved = i;
    if (std::holds_alternative<SendReply>(actions[i])) replied = i;
  }
  EXPECT_LT(saved, replied);
}

TEST_F(SentinelTest, AfterAFailedSaveNoVoteIsGiven) {
  EXPECT_THAT(Lines(Step(SaveFailed{"disk full"}, 1)),
              Contains("-state-not-saved a votes no more: disk full"));
  const auto replies = Only<SendReply>(Receive(From("b", VoteRequest{.pre = false, .number = 2})));
  EXPECT_FALSE(std::get<VoteReply>(*replies.at(0).answer).granted);
}

TEST_F(SentinelTest, AFencedMemberFirstWaitsForTheLeadersRequest) {
  own_.promise = kTwo;
  Pass(0);
  ReceivePong(Formed("c", {kOne, 5}), 1);
  const auto is_told = Contains(StartsWith("+fix-replica-config replica a"));
  EXPECT_THAT(Lines(ReceivePong(Master("b", kTwo), 1)), Not(is_told));
  EXPECT_THAT(Lines(Pass(100)), Not(is_told));
  EXPECT_THAT(Lines(Pass(130)), is_told);
}

TEST_F(SentinelTest, RepointsItsOwnMember) {
  Pass(0);
  ReceivePong(Formed("c", {kOne, 5}), 1);
  const auto actions = ReceivePong(Master("b", kTwo), 1);
  EXPECT_THAT(Lines(actions), Contains(StartsWith("+fix-replica-config replica a")));
  const auto asks = Only<Ask>(actions);
  ASSERT_THAT(asks, Not(IsEmpty()));
  EXPECT_EQ(asks[0].to, "a");
  const auto& follow = std::get<ReplicaOfRequest>(asks[0].question.body);
  EXPECT_EQ(follow.epoch, kTwo);
  EXPECT_EQ(follow.master_name, "b");
  EXPECT_EQ(follow.master_id, IdOf("b"));

  own_.epoch = kTwo;
  own_.promise = kTwo;
  own_.master = "b";
  own_.master_address = AddressOf("b");
  EXPECT_THAT(Lines(Pass(130)), IsEmpty()) << "it follows";
}

TEST_F(SentinelTest, AMasterOfAnOldEpochIsConvertedAtOnce) {
  own_ = Master("a", kOne);
  Pass(0);
  ReceivePong(Formed("c", {kTwo, 6}), 1);
  EXPECT_THAT(Lines(ReceivePong(Master("b", kTwo), 1)),
              Contains(StartsWith("+convert-to-replica")));
}

TEST_F(SentinelTest, AnOldPongDoesNotUndoAFenceReply) {
  Pass(0);
  ReceivePong(Formed("c", {kOne, 5}), 1);
  ReceivePong(Formed("b", {kOne, 5}), 1);
  Pass(125);  // asked before the fence...
  const MemberView fenced = Fenced(Formed("b", {kOne, 5}), kTwo);
  Step(Answered{"b", 2, replication::FenceReply{true, fenced}}, 130);
  ReceivePong(Formed("b", {kOne, 5}), 131);  // ...and answered after it
  const auto lines = Lines(ReceivePong(Master("c", kOne), 132));
  EXPECT_THAT(lines, Not(Contains(StartsWith("+switch-master"))))
      << "c is not master as long as b has promised more";
}

TEST_F(SentinelTest, AnotherNodeAtAPeersAddressIsNoAnswer) {
  Pass(0);
  MemberView other = Formed("c", {kOne, 5});
  Step(Answered{"b", pings_["b"], Pong{other}}, 1);
  EXPECT_THAT(Lines(Pass(125)), IsEmpty());
  Pass(250);
  Pass(375);
  EXPECT_THAT(Lines(Pass(500)), Contains(StartsWith("+sdown replica b")));
}

TEST_F(SentinelTest, AStallSuspectsNobody) {
  Pass(0);
  ReceivePong(Formed("b", {kOne, 5}), 1);
  ReceivePong(Formed("c", {kOne, 5}), 1);
  const auto lines = Lines(Pass(5000));
  EXPECT_THAT(lines, Contains(StartsWith("+tilt stood still for 4.874s")));
  EXPECT_THAT(lines, Not(Contains(StartsWith("+sdown"))));
  EXPECT_TRUE(sentinel_.status(At(5000)).tilt);
  ReceivePong(Formed("b", {kOne, 5}), 5001);
  EXPECT_THAT(Lines(ReceivePong(Formed("c", {kOne, 5}), 5001)), Contains(StartsWith("-tilt")));
}

TEST_F(SentinelTest, SameInputsSameActions) {
  const auto play = [] {
    Sentinel sentinel(OptionsFor("a"), {}, At(0));
    std::vector<std::string> lines;
    const MemberView own = Formed("a", {kOne, 5});
    for (int64_t ms = 0; ms < 5000; ms += 25) {
      const auto actions = sentinel.Step(TimePassed{}, own, At(ms));
      for (const std::string& line : Lines(actions)) lines.push_back(line);
      lines.push_back(std::to_string(actions.size()));
    }
    return lines;
  };
  EXPECT_EQ(play(), play());
}

TEST_F(SentinelTest, AnswersTheNextVersionButNotTheOneAfter) {
  Question ping = From("b", Ping{});
  ping.protocol = replication::kProtocol + 1;
  EXPECT_TRUE(Only<SendReply>(Receive(ping))[0].answer.ok());
  ++ping.protocol;
  EXPECT_THAT(Only<SendReply>(Receive(ping))[0].answer.status().ToString(),
              HasSubstr("cannot be mixed"));
}

}  // namespace
}  // namespace vigil::sentinel
