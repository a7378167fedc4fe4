// Tests of a replica that others follow. "b" follows "a", the master of epoch
// 2, and its log ends at 12. "r" is a read replica that follows "b" on link 1.
#include "replication/core/relay.h"

#include <string>
#include <utility>

#include "gtest/gtest.h"
#include "replication/core/replication_core.h"
#include "tests/replication/core/core_test_values.h"

namespace vigil::replication {
namespace {

constexpr LinkId kLinkOfR = 1;

class Relaying : public testing::Test {
 protected:
  Relaying() {
    Step(ReplicaOfAsked{3, {E(2), "a", "a:1", IdOf("a")}});
    Receive(core.follower().link(), Welcome{.epoch = E(2),
                                            .lineage = kLineage,
                                            .history = H({{1, 1}, {2, 11}}),
                                            .configurations = Group(3),
                                            .from = 10,
                                            .target = 12,
                                            .nonce = kNonce});
    Step(LogProgressed{12, 12, 12});
  }

  const Actions& Step(Event event, int64_t ms = 0) {
    return actions = core.Step(std::move(event), At(ms));
  }
  const Actions& Receive(LinkId link, Message message, int64_t ms = 0) {
    return Step(
        MessageReceived{
            .link = link, .message = std::move(message), .log_holds_from = 1},
        ms);
  }
  const Actions& Follow(LinkId link, uint64_t last, bool chained = true,
                        bool formed = true) {
    return Receive(link, Hello{.group = "g",
                               .name = "r",
                               .id = IdOf("r"),
                               .lineage = kLineage,
                               .epoch = E(2),
                               .position = {E(2), last},
                               .history = H({{1, 1}, {2, 11}}),
                               .nonce = 5,
                               .formed = formed,
                               .chained = chained});
  }
  void Ask(uint64_t read, int64_t ms = 0) {
    Receive(kLinkOfR,
            ReplicaAck{.epoch = E(2), .held = 11, .formed = true, .read = read},
            ms);
  }
  // Delivers the master's answer to this replica's reads up to `read`.
  const Actions& Told(uint64_t read, uint64_t index) {
    return Receive(core.follower().link(), Records{.epoch = E(2),
                                                   .commit = 11,
                                                   .end = index,
                                                   .read = read,
                                                   .read_index = index});
  }

  ReplicationCore core{Options{.address = "b:1"},
                       Formed("b", H({{1, 1}}), E(1)), 10, kNonce, 1};
  Actions actions;
};

TEST_F(Relaying, GivesOnWhatItHasToWhoAsksForThat) {
  const Feed* feed = Find<Feed>(Follow(kLinkOfR, 11));
  ASSERT_NE(feed, nullptr);
  const Welcome& welcome = std::get<Welcome>(feed->answer);
  EXPECT_EQ(welcome.epoch, E(2));
  EXPECT_EQ(welcome.from, 11u);
  EXPECT_EQ(welcome.target, 12u);
  EXPECT_TRUE(core.relay().Has(kLinkOfR));
}

TEST_F(Relaying, RefusesWhoTakesItForTheMaster) {
  const Feed* feed = Find<Feed>(Follow(kLinkOfR, 11, /*chained=*/false));
  ASSERT_NE(feed, nullptr);
  EXPECT_TRUE(std::holds_alternative<Refused>(feed->answer));
}

// Only a master knows how much of the log a node must have to be formed again.
// (Regression test: a read replica had just become a member when it lost the
// tail of its log, including the record of that. A replica that was behind then
// counted it as formed, so an acknowledged write could be lost.)
TEST_F(Relaying, RefusesWhoLostItsTail) {
  const Feed* feed = Find<Feed>(Follow(kLinkOfR, 11, true, /*formed=*/false));
  ASSERT_NE(feed, nullptr);
  EXPECT_TRUE(std::holds_alternative<Refused>(feed->answer));
}

// The master may have the additional records, which a rewind would drop.
TEST_F(Relaying, RefusesWhoHasMore) {
  const Feed* feed = Find<Feed>(Follow(kLinkOfR, 13));
  ASSERT_NE(feed, nullptr);
  EXPECT_TRUE(std::holds_alternative<Refused>(feed->answer));
  EXPECT_FALSE(core.relay().Has(kLinkOfR));
}

TEST_F(Relaying, EndsWithItsOwnStream) {
  Follow(kLinkOfR, 11);
  Step(LinkClosed{core.follower().link(), "reset"});
  EXPECT_EQ(Count<CloseLink>(actions), 2) << "this one's, and that one's";
  EXPECT_FALSE(core.relay().Has(kLinkOfR));
  const Feed* feed = Find<Feed>(Follow(2, 11));
  ASSERT_NE(feed, nullptr);
  EXPECT_TRUE(std::holds_alternative<Refused>(feed->answer))
      << "it has no stream";
}

// Otherwise the first record of the new epoch would be sent as one of the old
// epoch.
TEST_F(Relaying, EndsWithAPromiseAndSoBeforeAPromotion) {
  Follow(kLinkOfR, 11);
  Step(FenceAsked{4, {E(3)}});
  EXPECT_FALSE(core.relay().Has(kLinkOfR));
  EXPECT_GE(Count<CloseLink>(actions), 2);
}

TEST(Refusing, AReplicasWordRaisesNoPromise) {
  MemberState state = Formed("r", H({{1, 1}}), E(1));
  Configuration group = Group(3);
  group.readers.push_back({"r", "r:1", IdOf("r")});
  state.configurations = group;
  ReplicationCore core(Options{.address = "r:1", .replicate_from = "b:1"},
                       state, 10, kNonce, 1);
  core.Step(ReplicaOfAsked{3, {E(2), "a", "a:1", IdOf("a")}}, At(0));
  core.Step(MessageReceived{.link = core.follower().link(),
                            .message = Refused{.promise = E(7), .why = "no"}},
            At(0));
  EXPECT_EQ(core.state().promise, E(2))
      << "b may have been fenced by a failover that came to nothing";
  EXPECT_TRUE(core.follower().following());
}

TEST_F(Relaying, ASilentFollowerIsClosed) {
  Follow(kLinkOfR, 11);
  const Records heartbeat{.epoch = E(2), .end = 12};
  Receive(core.follower().link(), heartbeat, 900);
  EXPECT_EQ(Find<CloseLink>(Step(Ticked{}, 1'000)), nullptr);
  Step(Ticked{}, 1'001);
  ASSERT_NE(Find<CloseLink>(actions), nullptr);
  EXPECT_EQ(Find<CloseLink>(actions)->link, kLinkOfR);
}

TEST_F(Relaying, AsksTheMasterForTheReadsOfItsFollowersOneQuestionAtATime) {
  Follow(kLinkOfR, 11);
  Ask(7);
  const SendAck* asked = Find<SendAck>(actions);
  ASSERT_NE(asked, nullptr);
  EXPECT_EQ(asked->link, core.follower().link());
  const uint64_t first = asked->ack.read;
  EXPECT_GT(first, 0u);
  Ask(8);
  Ask(9);
  EXPECT_EQ(Find<SendAck>(actions), nullptr) << "one is under way";
  Told(first, 12);
  const TellRead* told = Find<TellRead>(actions);
  ASSERT_NE(told, nullptr);
  EXPECT_EQ(told->link, kLinkOfR);
  EXPECT_EQ(told->read, 7u);
  EXPECT_EQ(told->index, 12u);
  // Now the core asks for the reads that came meanwhile.
  asked = Find<SendAck>(actions);
  ASSERT_NE(asked, nullptr);
  EXPECT_GT(asked->ack.read, first);
  Told(asked->ack.read, 12);
  ASSERT_NE(Find<TellRead>(actions), nullptr);
  EXPECT_EQ(Find<TellRead>(actions)->read, 9u);
  EXPECT_EQ(Find<SendAck>(actions), nullptr);
}

TEST_F(Relaying, WaitsUntilItHasTheLogThatAReadMustSee) {
  Follow(kLinkOfR, 11);
  Ask(7);
  Told(Find<SendAck>(actions)->ack.read, 14);
  EXPECT_EQ(Find<TellRead>(actions), nullptr);
  Step(LogProgressed{14, 14, 14});
  ASSERT_NE(Find<TellRead>(actions), nullptr);
  EXPECT_EQ(Find<TellRead>(actions)->index, 14u);
}

}  // namespace
}  // namespace vigil::replication
