// Tests of how a master changes the members, with real cores, one at a time.
#include <algorithm>
#include <functional>

#include "gtest/gtest.h"
#include "tests/replication/core/test_member.h"

namespace vigil::replication {
namespace {

using Kind = ChangeRequest::Kind;

constexpr Token kAsked = 50;

// "a" is the master of epoch 2, which begins at index 11; "b" and "c" are members, "d" a newcomer.
// Records that "a" appends are in its log at once.
class Changing : public testing::Test {
 protected:
  Changing() { a.BecomeMaster(); }

  void Step(Event event) {
    for (const Action& action : Actions(a.Step(std::move(event)))) {
      if (const auto* answer = std::get_if<AnswerChange>(&action))
        answers_.push_back(answer->status);
      if (const auto* append = std::get_if<AppendConfiguration>(&action)) {
        appended_.push_back(*DecodeConfiguration(append->record));
        Step(ConfigurationAppended{a.last + 1});
        Append();
      }
    }
  }
  void Append() {
    ++a.last;
    Step(LogProgressed{a.last, a.last, a.last});
  }
  void Follow(const std::string& name) { Follow(name, IdOf(name)); }
  void Follow(const std::string& name, NodeId id) {
    Hello hello = HelloOf(name);
    hello.id = id;
    hello.opened.autopilot = a->options().autopilot.has_value();
    hello.opened.policy = a->options().policy;
    hello.opened.max_voters = a->options().opened_with().max_voters;
    place_(hello);
    Step(MessageReceived{id.value, hello, /*log_holds_from=*/1});
  }
  void Holds(const std::string& name, uint64_t index) {
    Step(MessageReceived{
        .link = IdOf(name).value,
        .message = ReplicaAck{.epoch = E(2),
                              .held = index,
                              .durable = index,
                              .formed = true,
                              .leaving = leaving_.find(name) != std::string::npos}});
  }
  void Ask(Kind kind, const std::string& name, const std::string& by = "") {
    Step(ChangeAsked{kAsked, {kind, name, by}, At(1000)});
  }
  void TickAt(int64_t ms) {
    a.now = At(ms);
    Step(Ticked{});
  }
  // Lets b and c follow, and commits the epoch record.
  void Settle() {
    Follow("b");
    Follow("c");
    Holds("b", a.last);
    Holds("c", a.last);
  }

  TestMember a{"a"};
  std::vector<absl::Status> answers_;
  std::vector<Configuration> appended_;
  std::string leaving_;  // The names of the nodes that are closing.
  std::function<void(Hello&)> place_ = [](Hello&) {};
};

TEST_F(Changing, AJoiningNodeIsNamedWhenItHasCaughtUp) {
  Settle();
  Ask(Kind::kAddMember, "d");
  EXPECT_TRUE(appended_.empty()) << "nobody of that name follows";
  Follow("d");
  EXPECT_TRUE(appended_.empty());
  Holds("d", 10);
  EXPECT_TRUE(appended_.empty()) << "it has not caught up";
  Holds("d", 11);
  ASSERT_EQ(appended_.size(), 1u);
  EXPECT_TRUE(appended_[0].joint());
  EXPECT_EQ(a->configuration(), appended_[0]) << "in force from its append";
  EXPECT_EQ(a.on_disk.configurations.newest_index(), 12u);
  EXPECT_FALSE(a.on_disk.appending.has_value());

  Holds("d", 12);
  EXPECT_EQ(appended_.size(), 1u) << "two of four";
  Holds("b", 12);
  ASSERT_EQ(appended_.size(), 2u) << "committed: the final one follows";
  EXPECT_FALSE(appended_[1].joint());
  EXPECT_EQ(appended_[1].members.size(), 4u);
  EXPECT_TRUE(answers_.empty());
  Holds("b", 13);
  Holds("c", 13);
  ASSERT_EQ(answers_.size(), 1u);
  EXPECT_TRUE(answers_[0].ok()) << answers_[0];
}

TEST_F(Changing, NoChangeBeginsBeforeTheEpochRecordIsCommitted) {
  Follow("b");
  Follow("c");
  Ask(Kind::kRemove, "c");
  EXPECT_TRUE(appended_.empty());
  Holds("b", 11);
  EXPECT_EQ(appended_.size(), 1u);
}

TEST_F(Changing, ATakeoverNeedsTheModeAndIsSyncedBeforeAStreamCanCarryIt) {
  const DrainAsked take_over{
      {.kind = DrainRequest::Kind::kTakeOver, .epoch = E(2), .recovery = E(9)}};
  Options options = a->options();
  options.policy.mode = Mode::kAvailable;
  Step(OptionsChanged{options});
  Settle();
  for (const Mode mode : {Mode::kStrict, Mode::kChanging}) {
    ASSERT_TRUE(a->configuration().Is(mode));
    EXPECT_EQ(Find<AppendConfiguration>(a.Step(take_over)), nullptr);
    TickAt(1);
    EXPECT_FALSE(a->is_strict());
    Holds("b", a.last);
    Holds("c", a.last);
  }
  const Actions asked = a.Step(take_over);
  EXPECT_TRUE((Precedes<CloseLink, AppendConfiguration>(asked)));
  EXPECT_TRUE(a->replica_links().empty());
  EXPECT_NE(Find<SyncLog>(a.Step(ConfigurationAppended{a.last + 1})), nullptr);
  EXPECT_EQ(a->configuration().recovery, E(9));
}

TEST_F(Changing, OnlyOneMembershipChangeRunsAtATime) {
  Settle();
  Ask(Kind::kRemove, "c");
  ASSERT_EQ(appended_.size(), 1u);
  Ask(Kind::kRemove, "b");
  ASSERT_EQ(answers_.size(), 1u);
  EXPECT_TRUE(absl::IsUnavailable(answers_[0])) << answers_[0];
}

TEST_F(Changing, AJointChangeNeedsAQuorumOfBothConfigurations) {
  Settle();
  Ask(Kind::kRemove, "b");
  ASSERT_EQ(appended_.size(), 1u);
  Holds("b", 12);
  EXPECT_EQ(appended_.size(), 1u) << "of a and c, one";
  Holds("c", 12);
  EXPECT_EQ(appended_.size(), 2u);
}

TEST_F(Changing, AReadReplicaIsRecordedInOneStepWhenItHasCaughtUp) {
  Settle();
  Follow("d");
  Ask(Kind::kAddReader, "d");
  EXPECT_TRUE(appended_.empty()) << "it cannot serve reads yet";
  Holds("d", 11);
  ASSERT_EQ(appended_.size(), 1u);
  EXPECT_FALSE(appended_[0].joint());
  ASSERT_EQ(appended_[0].readers.size(), 1u);
  EXPECT_EQ(appended_[0].readers[0].address, "d:1");
  Holds("d", 12);
  EXPECT_TRUE(answers_.empty()) << "it counts for nothing";
  Holds("b", 12);
  ASSERT_EQ(answers_.size(), 1u);
  EXPECT_TRUE(answers_[0].ok());
}

TEST_F(Changing, AMasterThatIsRemovedStepsDownWhenThatIsCommitted) {
  Settle();
  Ask(Kind::kRemove, "a");
  Holds("b", 12);
  Holds("c", 12);
  ASSERT_EQ(appended_.size(), 2u);
  EXPECT_TRUE(a->is_master());
  Holds("b", 13);
  EXPECT_TRUE(a->is_master()) << "it does not count itself";
  Holds("c", 13);
  EXPECT_FALSE(a->is_master());
  ASSERT_EQ(answers_.size(), 1u);
  EXPECT_TRUE(answers_[0].ok());
}

TEST_F(Changing, AMasterThatIsRemovedTellsItsReadsToBeginAgain) {
  Settle();
  Ask(Kind::kRemove, "a");
  for (const char* name : {"b", "c"}) Holds(name, 12);
  Append();
  Step(CommitAsked{/*token=*/1, E(2), a.last, MonoTime::InfiniteFuture()});
  for (const char* name : {"b", "c"}) Holds(name, 13);
  ASSERT_FALSE(a->is_master());
  const auto* const answer = Find<AnswerRead>(a.actions);
  ASSERT_NE(answer, nullptr);
  EXPECT_EQ(answer->outcome, ReadOutcome::kChanged);
}

TEST_F(Changing, ATimeOutSaysWhetherTheChangeHasBegun) {
  Settle();
  Ask(Kind::kAddMember, "d");
  TickAt(1000);
  ASSERT_EQ(answers_.size(), 1u);
  EXPECT_TRUE(absl::IsUnavailable(answers_[0])) << answers_[0];
  a.now = At(0);
  Ask(Kind::kRemove, "c");
  TickAt(1000);
  ASSERT_EQ(answers_.size(), 2u);
  EXPECT_TRUE(absl::IsDeadlineExceeded(answers_[1])) << answers_[1];
  Holds("b", 12);
  EXPECT_EQ(appended_.size(), 2u) << "it goes on all the same";
}

TEST_F(Changing, NoChangeBeginsAfterItsDeadline) {
  Settle();
  a.now = At(1000);
  Ask(Kind::kRemove, "c");
  EXPECT_TRUE(appended_.empty());
  ASSERT_EQ(answers_.size(), 1u);
  EXPECT_TRUE(absl::IsUnavailable(answers_[0])) << answers_[0];
}

TEST_F(Changing, TheRequesterIsNotifiedWhenTheRoleIsLost) {
  Settle();
  Ask(Kind::kAddMember, "d");
  Step(FenceAsked{1, {E(3)}});
  ASSERT_EQ(answers_.size(), 1u);
  EXPECT_TRUE(absl::IsFailedPrecondition(answers_[0])) << answers_[0];
  Ask(Kind::kRemove, "b");
  ASSERT_EQ(answers_.size(), 2u);
  EXPECT_TRUE(absl::IsFailedPrecondition(answers_[1])) << answers_[1];
}

// A new master completes an unfinished change of members.
TEST(InheritedChange, IsCompletedByTheNextMaster) {
  MemberState state = Formed("a", H({{1, 1}}), E(1));
  Configuration joint = Group(3);
  joint.version = 2;
  joint.before = joint.members;
  joint.members.pop_back();
  state.configurations.Append(10, joint);
  TestMember a(state, 10);
  EXPECT_EQ(a->ViewAt(10).configuration, joint);
  EXPECT_EQ(a->ViewAt(9).configuration, Group(3)) << "after a truncation";
  a.BecomeMaster();
  EXPECT_EQ(Find<AppendConfiguration>(a.actions), nullptr);
  a.Receive(2, HelloOf("b"));
  const Actions& actions = a.Receive(2, ReplicaAck{E(2), 11, 11, /*formed=*/true});
  EXPECT_TRUE((Precedes<Persist, AppendConfiguration>(actions)))
      << "on disk before it is in the log";
  const auto* persist = Find<Persist>(actions);
  ASSERT_NE(persist, nullptr);
  ASSERT_TRUE(persist->state.appending.has_value());
  EXPECT_EQ(persist->state.appending->configuration.members.size(), 2u);
}

TEST_F(Changing, AWipedMemberThatIsAlwaysALittleBehindGetsItsPlaceBack) {
  Follow("b");
  Follow("c", IdOf("x"));
  const auto write = [&] {
    Append();
    Holds("b", a.last);
    Holds("x", a.last - 1);
    TickAt(1);
  };
  write();
  EXPECT_TRUE(appended_.empty()) << "it lacks what was committed when it came";
  write();
  ASSERT_EQ(appended_.size(), 1u);
  EXPECT_NE(appended_[0].Find(IdOf("x")), nullptr);
}

class OnAutopilot : public Changing {
 protected:
  OnAutopilot() {
    Step(OptionsChanged{{.address = "a:1", .autopilot = {{absl::Seconds(1), absl::Seconds(10)}}}});
    Settle();
  }
  // Time passes, and only these nodes acknowledge. Returns the members.
  std::string RunUntil(int64_t ms, const std::vector<std::string>& up) {
    for (; ms_ < ms; TickAt(ms_ += 100)) {
      for (const std::string& name : up) Holds(name, a.last);
    }
    std::string names;
    for (const Member& member : a->configuration().members) names += member.name;
    return names;
  }
  // Nodes "b" to "l" join one after the other. Returns the members, sorted, once they have settled.
  std::string JoinTwelve() {
    std::vector<std::string> up = {"b", "c"};
    for (const std::string& name : up) Step(LinkClosed{IdOf(name).value, ""});
    Settle();  // again, from their places
    for (char name = 'd'; name <= 'l'; ++name) {
      Follow(up.emplace_back(1, name));
      RunUntil(ms_ + 1'500, up);
    }
    const size_t changes = appended_.size();
    std::string names = RunUntil(ms_ + 20'000, up);
    EXPECT_EQ(appended_.size(), changes) << "votes go on moving";
    std::ranges::sort(names);
    return names;
  }
  // "a" to "d" are at the first site, "e" to "h" at the second, "i" to "l" at the third.
  static int SiteOf(const Hello& hello) { return (hello.name[0] - 'a') / 4; }
  bool IsWelcome(LinkId link, const Hello& hello) {
    return std::holds_alternative<Welcome>(Find<Feed>(a.Receive(link, hello))->answer);
  }

  int64_t ms_ = 0;
};

TEST_F(OnAutopilot, ANodeThatKeepsUpGetsAVoteAndOneThatStaysDownLosesIt) {
  Follow("d");
  EXPECT_EQ(RunUntil(900, {"b", "c", "d"}), "abc");
  EXPECT_EQ(RunUntil(2'000, {"b", "c", "d"}), "abcd");
  EXPECT_EQ(RunUntil(11'000, {"c", "d"}), "abcd");
  EXPECT_EQ(RunUntil(13'000, {"c", "d"}), "acd");
  EXPECT_EQ(RunUntil(30'000, {"d"}), "acd") << "min_members";
}

TEST_F(OnAutopilot, ANewNodeTakesThePlaceOfAMemberThatIsDown) {
  RunUntil(2'000, {"c"});
  Follow("d");
  EXPECT_EQ(RunUntil(4'000, {"c", "d"}), "adc");
}

TEST_F(OnAutopilot, ANewNodeWaitsUntilAMemberThatHasJustLeftCountsAsDown) {
  Follow("d");
  RunUntil(900, {"b", "c", "d"});
  Step(LinkClosed{IdOf("b").value, "reset"});
  EXPECT_EQ(RunUntil(1'800, {"c", "d"}), "abc");
  EXPECT_EQ(RunUntil(3'000, {"c", "d"}), "adc");
}

TEST_F(OnAutopilot, ALeavingMemberLosesItsVoteForGoodButNotBelowMinMembers) {
  Follow("d");
  ASSERT_EQ(RunUntil(2'000, {"b", "c", "d"}), "abcd");
  leaving_ = "b";
  EXPECT_EQ(RunUntil(2'300, {"b", "c", "d"}), "acd");
  leaving_ = "bc";
  const size_t changes = appended_.size();
  EXPECT_EQ(RunUntil(9'000, {"b", "c", "d"}), "acd");
  EXPECT_EQ(appended_.size(), changes);
}

TEST_F(OnAutopilot, TheLastRemovalOfALeavingMemberWaitsForTheSpares) {
  Follow("d");
  ASSERT_EQ(RunUntil(2'000, {"b", "c", "d"}), "abcd");
  Follow("e");
  Follow("f");
  leaving_ = "bcd";
  EXPECT_EQ(RunUntil(2'900, {"b", "c", "d", "e", "f"}), "abcd");
  EXPECT_EQ(RunUntil(5'000, {"b", "c", "d", "e", "f"}), "aef");
}

TEST_F(OnAutopilot, TheLastRemovalWaitsForASpareThatIsSlowToFindTheMaster) {
  Follow("d");
  ASSERT_EQ(RunUntil(1'500, {"b", "c", "d"}), "abcd");
  leaving_ = "bcd";
  EXPECT_EQ(RunUntil(1'900, {"b", "c", "d"}), "abcd");
  EXPECT_EQ(RunUntil(2'500, {"b", "c", "d"}).size(), 3u);
}

TEST_F(OnAutopilot, ALeavingMemberDoesNotWaitForTheFullSyncOfASpare) {
  Follow("d");
  ASSERT_EQ(RunUntil(2'000, {"b", "c", "d"}), "abcd");
  Follow("e");
  leaving_ = "b";
  EXPECT_EQ(RunUntil(2'300, {"b", "c", "d"}), "acd");
}

TEST_F(OnAutopilot, AClosingNodeWaitsOnlyIfItsRemovalIsPossible) {
  const auto waits = [&](const std::string& name, int min_members, const std::string& up) {
    return AwaitsRemoval(IdOf(name), a->configuration(), {.min_members = min_members},
                         /*has_replica=*/true,
                         [&](const Member& member) { return up.find(member.name) != up.npos; });
  };
  EXPECT_TRUE(waits("b", 2, "abc"));
  EXPECT_FALSE(waits("b", 3, "abc"));
  EXPECT_FALSE(waits("b", 2, "b")) << "no quorum";
  EXPECT_FALSE(waits("d", 2, "abc")) << "no vote";
}

TEST_F(OnAutopilot, VotesSpreadOverZones) {
  place_ = [](Hello& hello) { hello.opened.zone = std::string(SiteOf(hello), 'z'); };
  EXPECT_EQ(JoinTwelve(), "adefgij");
}

TEST_F(OnAutopilot, VotesSpreadOverHostsWithoutZones) {
  place_ = [](Hello& hello) {
    hello.address = absl::StrCat(std::string(1, "axy"[SiteOf(hello)]), ":", hello.id.value);
  };
  EXPECT_EQ(JoinTwelve(), "adefgij");
}

TEST_F(OnAutopilot, VotesStayIfNoSpareIsBetterPlaced) { EXPECT_EQ(JoinTwelve(), "abcdefg"); }

TEST_F(OnAutopilot, AMemberWithoutTheOptionKeepsItsVote) {
  place_ = [](Hello& hello) {
    hello.opened.zone = std::string(SiteOf(hello), 'z');
    hello.opened.autopilot = hello.name > "c";
  };
  EXPECT_EQ(JoinTwelve(), "abcfgij");
}

class WithThreeVoters : public OnAutopilot {
 protected:
  WithThreeVoters() {
    Options options = a->options();
    options.autopilot->max_voters = 3;
    Step(OptionsChanged{options});
  }
};

TEST_F(WithThreeVoters, FurtherNodesAreSparesAndAVoteReturnsToTheEarlierName) {
  ASSERT_EQ(JoinTwelve(), "abc");
  ASSERT_EQ(RunUntil(ms_ + 3'000, {"c", "d"}), "adc");
  Follow("b");
  EXPECT_EQ(RunUntil(ms_ + 3'000, {"b", "c", "d"}), "abc");
}

// As in a rolling update from or to version 0.7.
TEST_F(WithThreeVoters, TheLimitHoldsOnlyWhileAllNodesAskForIt) {
  const std::vector<std::string> up = {"b", "c", "d"};
  Follow("d");
  ASSERT_EQ(RunUntil(2'000, up), "abcd") << "b and c have connected without the option";
  for (const char* name : {"b", "c"}) {
    Step(LinkClosed{IdOf(name).value, ""});
    Follow(name);
  }
  EXPECT_EQ(RunUntil(3'000, up), "abc");
}

class AmongCacheNodes : public OnAutopilot {
 protected:
  AmongCacheNodes() {
    Options options = a->options();
    options.autopilot = {absl::ZeroDuration(), absl::Seconds(10), /*min_members=*/1};
    Step(OptionsChanged{options});
  }
};

TEST_F(AmongCacheNodes, NewNodesThatAreNoMoreThanTheOldOnesHoldAMinorityOfTheVotes) {
  Follow("f");
  EXPECT_EQ(RunUntil(3'000, {"b", "c", "f"}), "abc");
  Follow("e");
  Follow("d");
  EXPECT_EQ(RunUntil(6'000, {"b", "c", "d", "e", "f"}), "abcfd");
}

TEST_F(AmongCacheNodes, TheNewestOfAnEvenNumberOfVotersBecomesASpare) {
  Follow("d");
  ASSERT_EQ(RunUntil(3'000, {"c", "d"}), "acd") << "d has replaced b";
  Follow("e");
  Follow("f");
  ASSERT_EQ(RunUntil(6'000, {"c", "d", "e", "f"}), "acdef");
  leaving_ = "ef";
  ASSERT_EQ(RunUntil(7'000, {"c", "d", "e", "f"}), "acd");
  Follow("g");
  leaving_ = "cg";
  EXPECT_EQ(RunUntil(9'000, {"c", "d", "g"}), "a");
  EXPECT_EQ(appended_.rbegin()[1].before.back().name, "c") << "d has gone before c";
}

TEST_F(AmongCacheNodes, TheOnlyVoterAwaitsAnHeirWhenItCloses) {
  leaving_ = "b";
  ASSERT_EQ(RunUntil(3'000, {"b", "c"}), "a");
  for (const bool has_replica : {false, true}) {
    EXPECT_EQ(AwaitsRemoval(IdOf("a"), a->configuration(), *a->options().autopilot, has_replica,
                            [](const Member&) { return true; }),
              has_replica);
  }
  Options options = a->options();
  options.leaving = true;
  Step(OptionsChanged{options});
  EXPECT_EQ(RunUntil(4'000, {"c"}), "ac");
}

TEST_F(OnAutopilot, ANodeWithoutTheOptionGetsNoVote) {
  ASSERT_TRUE(IsWelcome(IdOf("d").value, HelloOf("d")));
  EXPECT_EQ(RunUntil(5'000, {"b", "c", "d"}), "abc");
}

TEST_F(OnAutopilot, AMemberMovesOnlyWhenItsOldAddressIsSilent) {
  Hello moved = HelloOf("c");
  moved.address = "elsewhere:1";
  moved.opened.autopilot = true;
  EXPECT_FALSE(IsWelcome(70, moved)) << "it is a copy";
  RunUntil(2'000, {"b"});
  EXPECT_TRUE(IsWelcome(71, moved));
  RunUntil(2'200, {"b"});
  EXPECT_EQ(a->configuration().Find("c")->address, "elsewhere:1");
}

TEST_F(OnAutopilot, AChangeThatTheAutopilotWouldUndoIsRefused) {
  Ask(Kind::kRemove, "c");
  Ask(Kind::kAddReader, "c");
  ASSERT_EQ(answers_.size(), 2u);
  for (const absl::Status& answer : answers_)
    EXPECT_NE(answer.message().find("the autopilot would"), std::string::npos) << answer;
}

}  // namespace
}  // namespace vigil::replication
