#include "replication/core/drain.h"

#include "gtest/gtest.h"
#include "tests/replication/core/test_member.h"

namespace vigil::replication {
namespace {

// "a" is the master of epoch 2, with a log up to 20, and hands over to "b".
class DrainTest : public testing::Test {
 protected:
  static constexpr LinkId kB = 1;
  static constexpr LinkId kC = 2;

  DrainTest() {
    a_.BecomeMaster();
    a_.Receive(kB, HelloOf("b"));
    a_.Receive(kC, HelloOf("c"));
    a_.Progress(20);
    Acked(kB, 15, 15);
    Acked(kC, 15, 15);
    Ask(DrainRequest::Kind::kBegin);
    a_.Step(ReplicationBegun{20});
  }

  void Ask(DrainRequest::Kind kind, const Epoch& epoch = E(2)) {
    a_.Step(DrainAsked{{kind, epoch, IdOf("b")}});
  }
  void Acked(LinkId link, uint64_t held, uint64_t durable) {
    a_.Receive(link, ReplicaAck{E(2), held, durable, /*formed=*/true});
  }
  // Two more records get in before the gate closes.
  void Pause() {
    Acked(kB, 20, 20);
    Acked(kC, 20, 20);
    ASSERT_TRUE((Precedes<CloseGate, ReplicateDurably>(a_.actions)));
    a_.Step(ReplicationBegun{22});
    a_.Progress(22);
  }
  DrainState state() const { return a_.view().drain; }

  TestMember a_{"a", {.link_timeout = absl::Minutes(1)}};
};

TEST_F(DrainTest, WritesContinueUntilTheSuccessorHasCaughtUp) {
  Acked(kC, 20, 20);
  a_.TickAt(5000);
  EXPECT_EQ(state(), DrainState::kCatchingUp);
  Acked(kB, 20, 20);
  EXPECT_EQ(state(), DrainState::kPaused);
}

TEST_F(DrainTest, EndsWhenEveryAckIsReached) {
  Pause();
  Acked(kB, 22, 22);
  EXPECT_EQ(state(), DrainState::kPaused) << "for kReplicas(2)";
  Acked(kC, 22, 20);
  EXPECT_EQ(state(), DrainState::kPaused) << "for kQuorumDurable";
  Acked(kC, 22, 22);
  EXPECT_EQ(state(), DrainState::kDrained);
}

TEST_F(DrainTest, AStragglerIsWaitedForOnlyForAWhile) {
  Pause();
  Acked(kB, 22, 22);
  a_.TickAt(999);
  EXPECT_EQ(state(), DrainState::kPaused);
  a_.TickAt(1000);
  EXPECT_EQ(state(), DrainState::kDrained);
}

TEST_F(DrainTest, CancelOpensTheGateAgain) {
  Pause();
  Ask(DrainRequest::Kind::kCancel, E(1));
  EXPECT_EQ(state(), DrainState::kPaused) << "it was meant for another epoch";
  Ask(DrainRequest::Kind::kCancel);
  EXPECT_NE(Find<ReopenGate>(a_.actions), nullptr);
  EXPECT_EQ(state(), DrainState::kNone);
}

TEST_F(DrainTest, AfterAFenceTheGateStaysClosed) {
  Pause();
  a_.Fence(E(3));
  Ask(DrainRequest::Kind::kCancel);
  EXPECT_EQ(Find<ReopenGate>(a_.actions), nullptr);
}

TEST_F(DrainTest, AChangeOfMembersWaitsForTheGate) {
  Pause();
  a_.Step(ChangeAsked{7, {ChangeRequest::Kind::kRemove, "c", {}}, At(9000)});
  EXPECT_EQ(Find<AppendConfiguration>(a_.actions), nullptr);
  Ask(DrainRequest::Kind::kCancel);
  EXPECT_TRUE((Precedes<ReopenGate, AppendConfiguration>(a_.actions)));
}

}  // namespace
}  // namespace vigil::replication
