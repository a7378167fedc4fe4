// What a forwarded write costs, in messages and in threads; and what happens when the answer that
// goes with the log does not come.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <pthread.h>

#include <array>
#include <atomic>
#include <chrono>
#include <future>
#include <latch>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "tests/replication/engine_group.h"
#include "tests/support/fakes/in_process_forwarding.h"
#include "tests/support/threads.h"
#include "tests/vigil/node_writers.h"

namespace vigil {
namespace {

// Node 0 is the master, and node 1 writes.
class RoundTrip : public ::testing::TestWithParam<Ack::Level> {
 protected:
  static constexpr absl::Duration kLong = absl::Seconds(30);

  RoundTrip() {
    group_.Bootstrap();
    for (size_t i = 0; i < 3; ++i)
      nodes_[i] = std::make_unique<NodeWriters>(group_[i], WriterOptions{}, &net_);
    EXPECT_TRUE(
        group_.Eventually([&] { return group_[1].replicator->followed().completes_quorum; }));
  }
  ~RoundTrip() override {
    resume_.set_value();
    for (size_t i = 0; i < 3; ++i) {
      group_[i].on_tick = nullptr;
      group_.network().Freeze(group_[i].address, false);
    }
  }

  // Stops the replicators' own threads. They keep the pace and send the heartbeats, which depends
  // on the time, and not on the number of writes.
  void StopThePace() {
    for (size_t i = 0; i < 3; ++i) {
      group_[i].on_tick = [this] {
        if (resumed_.wait_for(std::chrono::seconds(0)) == std::future_status::ready) return;
        stopped_.count_down();
        resumed_.wait();
      };
    }
    stopped_.wait();
  }

  absl::StatusOr<IncrementResult> Increment() {
    return nodes_[1]->Increment("n", 1, {.ack = GetParam(), .timeout = kLong});
  }
  // Returns the name of the thread that has ended the write.
  std::string IncrementOnAThread() {
    const auto who = std::make_shared<std::promise<std::string>>();
    nodes_[1]->forwarder().Begin(
        internal::IncrementRequest("n", 1, {.ack = GetParam(), .timeout = kLong}).command(),
        OnFull::kWait, [who](const absl::StatusOr<Outcome>& outcome) {
          EXPECT_EQ(outcome.status(), absl::OkStatus());
          char name[16];
          pthread_getname_np(pthread_self(), name, sizeof name);
          who->set_value(name);
        });
    return who->get_future().get();
  }

  std::promise<void> resume_;
  const std::shared_future<void> resumed_ = resume_.get_future();
  std::latch stopped_{3};
  InProcessForwarding net_;
  replication::EngineGroup group_{[] {
    replication::GroupOptions options = replication::Patient();
    options.replication.link_timeout = absl::Minutes(10);
    return options;
  }()};
  std::array<std::unique_ptr<NodeWriters>, 3> nodes_;
};

// No acknowledgement arrives, and the third node hears nothing. What is left is the batch, and the
// message with the record.
TEST_P(RoundTrip, ALoneWriteTakesTwoMessagesAndOnlyTheNetworksThreads) {
  StopThePace();
  group_.network().Freeze(group_[0].address, true);
  group_.network().Freeze(group_[2].address, true);
  // It has brought the replica level, and may still have the stream.
  ASSERT_TRUE(test::EventuallyEnds("vigil-feed"));
  char caller[16];
  pthread_getname_np(pthread_self(), caller, sizeof caller);
  for (int i = 1; i <= 100; ++i) {
    EXPECT_THAT(IncrementOnAThread(), ::testing::AnyOf("vigil-link", ::testing::StrEq(caller)));
    EXPECT_EQ(group_[1].engine->Get("n")->value, std::to_string(i));
  }
  EXPECT_EQ(net_.messages(), 100) << "no answer is a message of its own";
}

TEST_P(RoundTrip, WritesThatWaitForAnAnswerShareTheirMessages) {
  constexpr int kWrites = 64;
  StopThePace();
  ASSERT_TRUE(test::EventuallyEnds("vigil-feed"));
  // The answer to the first write is held up, as by a busy master.
  group_.network().Freeze(group_[1].address, true);
  const int before = group_.network().messages();
  const WriteOptions options{.ack = GetParam(), .timeout = kLong};
  std::array<Promised<IncrementResult>, kWrites> results;
  for (auto& result : results)
    EXPECT_TRUE(nodes_[1]->async.Increment("n", 1, options).Then(result.done()).accepted());
  group_.network().Freeze(group_[1].address, false);
  for (auto& result : results) EXPECT_EQ(result.Get().status(), absl::OkStatus());
  EXPECT_LT(net_.messages() + group_.network().messages() - before, kWrites / 2);
}

TEST_P(RoundTrip, TheMasterLearnsOfTheCommitThoughNoFurtherWriteComes) {
  group_.network().Freeze(group_[2].address, true);
  const auto done = Increment();
  ASSERT_EQ(done.status(), absl::OkStatus());
  EXPECT_TRUE(group_[0].AwaitCommit(done->receipt.index, kLong));
}

TEST_P(RoundTrip, AnswersThatAreLostWithTheStreamAreRepeatedAndLeaveNoDoubt) {
  group_[1].on_attachment = nullptr;
  EXPECT_EQ(Increment()->value, 1);
  // That round trip was long, so the next two batches are in flight together.
  Promised<IncrementResult> second;
  ASSERT_TRUE(nodes_[1]
                  ->async.Increment("n", 1, {.ack = GetParam(), .timeout = kLong})
                  .Then(second.done())
                  .accepted());
  EXPECT_EQ(Increment()->value, 3);
  EXPECT_EQ(second.Get()->value, 2);
  EXPECT_EQ(nodes_[1]->forwarder().counters().retried, 0u);
}

TEST_P(RoundTrip, AWriteThatWaitsForItsAckHoldsUpNoOther) {
  group_.network().Freeze(group_[2].address, true);
  Promised<IncrementResult> waiting;
  ASSERT_TRUE(nodes_[1]
                  ->async.Increment("n", 1, {.ack = Ack::Replicas(2), .timeout = kLong})
                  .Then(waiting.done())
                  .accepted());
  EXPECT_EQ(Increment()->value, 2);
  group_.network().Freeze(group_[2].address, false);
  EXPECT_EQ(waiting.Get()->value, 1);
}

// It might be the only copy of a popped element.
TEST_P(RoundTrip, AReplyDoesNotWaitLongForASlowWriteOfItsBatch) {
  std::latch answered(1);
  const auto slow = nodes_[0]->commands.writer().procedures().Register(
      "slow", [&](Transaction&, auto, std::string_view) -> absl::StatusOr<std::string> {
        answered.wait();
        return "";
      });
  ForwardRequest first{
      .call = 1,
      .sequence = 1,
      .epoch = group_[0].replicator->master_epoch(),
      .command = CopyCommand(internal::IncrementRequest("n", 1, {.ack = GetParam()}).command()),
      .time_left = kLong};
  ForwardRequest second = first;
  second.call = second.slot = 2;
  second.command =
      CopyCommand(internal::CallRequest("slow", {"k"}, "", {.ack = Ack::kMemory}).command());
  nodes_[0]->server().Serve({.number = 1, .requests = {first, second}, .completes_quorum = true},
                            [&](const ForwardAnswer& answer) {
                              if (answer.replies.at(0).call == 1) answered.count_down();
                            });
  nodes_[0]->server().Stop();  // its thread uses the latch
}

INSTANTIATE_TEST_SUITE_P(Acks, RoundTrip, ::testing::Values(Ack::kMemory, Ack::kQuorum));

}  // namespace
}  // namespace vigil
