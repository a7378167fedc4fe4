#include "sentinel/failover/voter.h"

#include <vector>

#include "gtest/gtest.h"

namespace vigil::sentinel {
namespace {

constexpr NodeId kLow{1};
constexpr NodeId kMe{5};
constexpr NodeId kOther{8};

Voter AfterVote(uint64_t number, NodeId candidate) {
  return Voter(kMe,
               {.owner = kMe, .epoch = number, .vote = {.number = number, .candidate = candidate}});
}

auto AskVote(Voter& voter, uint64_t number, NodeId candidate) {
  return voter.Evaluate({.pre = false, .number = number}, candidate, {});
}

TEST(Election, OneVotePerEpoch) {
  Voter voter(kMe, {});
  const auto first = AskVote(voter, 3, kOther);
  EXPECT_TRUE(first.reply.granted);
  EXPECT_TRUE(first.must_save);
  EXPECT_EQ(first.reply.voter, kMe);
  EXPECT_EQ(voter.state().vote, (Vote{3, kOther}));

  EXPECT_FALSE(AskVote(voter, 3, kLow).reply.granted);
  const auto again = AskVote(voter, 3, kOther);
  EXPECT_TRUE(again.reply.granted) << "the first answer may have been lost";
  EXPECT_FALSE(again.must_save);
  EXPECT_FALSE(AskVote(voter, 2, kLow).reply.granted);
  EXPECT_TRUE(AskVote(voter, 4, kLow).reply.granted);
}

TEST(Election, SecondVoteInSameEpochIsRefusedAfterRestart) {
  Voter voter = AfterVote(3, kOther);
  const auto decision = AskVote(voter, 3, kLow);
  EXPECT_FALSE(decision.reply.granted);
  EXPECT_EQ(decision.reply.refusal, "voted for 0000000000000008");
}

TEST(Election, ACandidateBehindTheEpochSeenIsRefusedAndTold) {
  Voter voter(kMe, {});
  voter.Saw(6);
  const auto behind = AskVote(voter, 5, kOther);
  EXPECT_FALSE(behind.reply.granted);
  EXPECT_EQ(behind.reply.epoch, 6u);
  // This node may know the number from a ping of the candidate itself.
  EXPECT_TRUE(AskVote(voter, 6, kOther).reply.granted);
}

struct PreRow {
  Voter::Circumstances now;
  NodeId candidate;
  bool granted;
  const char* why;
};

TEST(Election, PreVoteTable) {
  const std::vector<PreRow> rows = {
      {{.master_down = true}, kOther, true, "the voter misses the master, too"},
      {{.master_down = false}, kOther, false, "it sees one"},
      {{.master_down = true, .leads = true}, kLow, false, "it leads itself"},
      {{.master_down = true, .pre_candidate = true}, kLow, true, "the lower id goes first"},
      {{.master_down = true, .pre_candidate = true}, kOther, false, "so this one waits"},
      {{.voter_is_member = false, .master_down = true}, kOther, false, "no voter"},
      {{.candidate_is_member = false, .master_down = true}, kOther, false, "no member"},
  };
  for (const PreRow& row : rows) {
    Voter voter(kMe, {});
    const auto decision = voter.Evaluate({.pre = true, .number = 1}, row.candidate, row.now);
    EXPECT_EQ(decision.reply.granted, row.granted) << row.why;
    EXPECT_FALSE(decision.must_save) << row.why;
    EXPECT_EQ(voter.state().vote, Vote{}) << row.why;
    EXPECT_EQ(voter.epoch(), 0u) << row.why;
  }
}

TEST(Election, ASentinelThatSeesTheMasterStillVotes) {
  // The majority of pre-votes has already decided that. A raised number cannot be taken back, so
  // refusing here would only waste it.
  Voter voter(kMe, {});
  EXPECT_TRUE(
      voter.Evaluate({.pre = false, .number = 1}, kOther, {.master_down = false}).reply.granted);
}

TEST(Election, ARetiredVoterRefuses) {
  Voter voter(kMe, {});
  voter.Retire("disk full");
  const auto decision = AskVote(voter, 1, kOther);
  EXPECT_FALSE(decision.reply.granted);
  EXPECT_EQ(decision.reply.refusal, "no voter: disk full");
}

TEST(Election, TheOwnVoteTakesANewNumber) {
  Voter voter = AfterVote(3, kOther);
  voter.Saw(7);
  EXPECT_EQ(voter.VoteForSelf(), 8u);
  EXPECT_EQ(voter.state().vote, (Vote{8, kMe}));
  EXPECT_FALSE(AskVote(voter, 8, kLow).reply.granted);
}

}  // namespace
}  // namespace vigil::sentinel
