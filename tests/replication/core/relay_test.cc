// Tests of a replica that others follow. "b" follows "a", the master of epoch 2, and its log ends
// at 12. "r" is a read replica that follows "b" on link 1.
#include "replication/core/relay.h"

#include <string>
#include <utility>

#include "gtest/gtest.h"
#include "tests/replication/core/test_member.h"

namespace vigil::replication {
namespace {

constexpr LinkId kLinkOfR = 1;

class Relaying : public testing::Test {
 protected:
  Relaying() {
    b.Follow("a", WelcomeOf(history, 10, 12));
    b.Progress(12);
  }

  const Actions& Follow(LinkId link, uint64_t last, bool chained = true, bool formed = true) {
    Hello hello = HelloOf("r");
    hello.position = {E(2), last};
    hello.history = history;
    hello.formed = formed;
    hello.chained = chained;
    return b.Receive(link, hello);
  }
  static bool Refuses(const Actions& answer) {
    const Feed* feed = Find<Feed>(answer);
    return feed != nullptr && std::holds_alternative<Refused>(feed->answer);
  }
  void Ask(uint64_t read) {
    b.Receive(kLinkOfR, ReplicaAck{.epoch = E(2), .held = 11, .formed = true, .read = read});
  }
  // Delivers the master's answer to this replica's reads up to `read`.
  void ReceiveReadIndex(uint64_t read, uint64_t index) {
    b.FromUpstream(
        Records{.epoch = E(2), .commit = 11, .end = index, .read = read, .read_index = index});
  }

  const History history = H({{1, 1}, {2, 11}});
  TestMember b{"b"};
  const Actions& actions = b.actions;
};

TEST_F(Relaying, RelaysItsLogToAReplicaThatRequestsRelaying) {
  const Feed* feed = Find<Feed>(Follow(kLinkOfR, 11));
  ASSERT_NE(feed, nullptr);
  const Welcome& welcome = std::get<Welcome>(feed->answer);
  EXPECT_EQ(welcome.epoch, E(2));
  EXPECT_EQ(welcome.from, 11u);
  EXPECT_EQ(welcome.target, 12u);
  EXPECT_TRUE(b->relay().Has(kLinkOfR));
}

TEST_F(Relaying, RefusesAReplicaThatExpectsTheMaster) {
  EXPECT_TRUE(Refuses(Follow(kLinkOfR, 11, /*chained=*/false)));
}

TEST_F(Relaying, DoesNotWarnOfAReplicaThatHasYetToHearOfTheNewMaster) {
  Hello hello = HelloOf("r");
  hello.epoch = E(1);
  EXPECT_TRUE(Find<Report>(b.Receive(kLinkOfR, hello))->step);
  hello.group = "another";
  EXPECT_FALSE(Find<Report>(b.Receive(kLinkOfR + 1, hello))->step);
}

// Only a master knows how much of the log a node must have to be formed again.
// (Regression test: a read replica had just become a member when it lost the tail of its log,
// including the record of that. A replica that was behind then counted it as formed, so an
// acknowledged write could be lost.)
TEST_F(Relaying, RefusesAReplicaThatLostItsLogTail) {
  EXPECT_TRUE(Refuses(Follow(kLinkOfR, 11, true, /*formed=*/false)));
}

// The master may have the additional records, which a rewind would drop.
TEST_F(Relaying, RefusesAReplicaWithALongerLog) {
  EXPECT_TRUE(Refuses(Follow(kLinkOfR, 13)));
  EXPECT_FALSE(b->relay().Has(kLinkOfR));
}

TEST_F(Relaying, EndsWithItsOwnStream) {
  Follow(kLinkOfR, 11);
  b.Step(LinkClosed{b.upstream(), "reset"});
  EXPECT_EQ(Count<CloseLink>(actions), 2) << "this one's, and that one's";
  EXPECT_FALSE(b->relay().Has(kLinkOfR));
  EXPECT_TRUE(Refuses(Follow(2, 11))) << "it has no stream";
}

// Otherwise the first record of the new epoch would be sent as one of the old epoch.
TEST_F(Relaying, EndsWithAPromiseAndSoBeforeAPromotion) {
  Follow(kLinkOfR, 11);
  b.Fence(E(3));
  EXPECT_FALSE(b->relay().Has(kLinkOfR));
  EXPECT_GE(Count<CloseLink>(actions), 2);
}

TEST(Refusing, ARefusalByAReplicaDoesNotRaiseThePromisedEpoch) {
  MemberState state = Formed("r", H({{1, 1}}), E(1));
  Configuration group = Group(3);
  group.readers.push_back({"r", "r:1", IdOf("r")});
  state.configurations = group;
  TestMember r(state, 10, {.replicate_from = "b:1"});
  r.ReplicaOf(E(2), "a");
  r.FromUpstream(Refused{.promise = E(7), .why = "no"});
  EXPECT_EQ(r->state().promise, E(2))
      << "b may have been fenced by a failover that came to nothing";
  EXPECT_TRUE(r->replica().following());
}

TEST_F(Relaying, ASilentChainedReplicaIsClosed) {
  Follow(kLinkOfR, 11);
  b.now = At(900);
  b.FromUpstream(Records{.epoch = E(2), .end = 12});  // a heartbeat
  EXPECT_EQ(Find<CloseLink>(b.TickAt(1'000)), nullptr);
  b.TickAt(1'001);
  ASSERT_NE(Find<CloseLink>(actions), nullptr);
  EXPECT_EQ(Find<CloseLink>(actions)->link, kLinkOfR);
}

TEST_F(Relaying, AsksTheMasterForTheReadsOfAChainedReplicaOneRequestAtATime) {
  Follow(kLinkOfR, 11);
  Ask(7);
  const SendAck* asked = Find<SendAck>(actions);
  ASSERT_NE(asked, nullptr);
  EXPECT_EQ(asked->link, b.upstream());
  const uint64_t first = asked->ack.read;
  EXPECT_GT(first, 0u);
  Ask(8);
  Ask(9);
  EXPECT_EQ(Find<SendAck>(actions), nullptr) << "one is under way";
  ReceiveReadIndex(first, 12);
  const SendReadIndex* told = Find<SendReadIndex>(actions);
  ASSERT_NE(told, nullptr);
  EXPECT_EQ(told->link, kLinkOfR);
  EXPECT_EQ(told->read, 7u);
  EXPECT_EQ(told->index, 12u);
  // Now the core asks for the reads that came meanwhile.
  asked = Find<SendAck>(actions);
  ASSERT_NE(asked, nullptr);
  EXPECT_GT(asked->ack.read, first);
  ReceiveReadIndex(asked->ack.read, 12);
  ASSERT_NE(Find<SendReadIndex>(actions), nullptr);
  EXPECT_EQ(Find<SendReadIndex>(actions)->read, 9u);
  EXPECT_EQ(Find<SendAck>(actions), nullptr);
}

TEST_F(Relaying, WaitsUntilItHasTheLogThatAReadMustSee) {
  Follow(kLinkOfR, 11);
  Ask(7);
  ReceiveReadIndex(Find<SendAck>(actions)->ack.read, 14);
  EXPECT_EQ(Find<SendReadIndex>(actions), nullptr);
  b.Progress(14);
  ASSERT_NE(Find<SendReadIndex>(actions), nullptr);
  EXPECT_EQ(Find<SendReadIndex>(actions)->index, 14u);
}

}  // namespace
}  // namespace vigil::replication
