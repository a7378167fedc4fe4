// Tests of AckWaiter: when it polls, how often, and how
// it ends.
#include "vigil/internal/write/ack_waiter.h"

#include <gtest/gtest.h>

#include <future>
#include <memory>
#include <optional>
#include <thread>

#include "tests/support/fakes/manual_clock.h"
#include "tests/vigil/answers.h"
#include "vigil/node.h"

namespace vigil {
namespace {

constexpr Epoch kEpoch{1, NodeId{9}};

class AckWaiterTest : public testing::Test {
 protected:
  void TearDown() override { waiter_.Stop(); }

  AckWaiter::Permit Permit() { return waiter_.AcquirePermit().value(); }
  void Await(Ack ack, uint64_t index, MonoTime deadline, AckWaiter::Done done) {
    number_ = waiter_.Await(Permit(),
                            {.epoch = kEpoch,
                             .receipt = {{1, 9, index}, Ack::kMemory},
                             .to_disk = ack == Ack::kDisk,
                             .to_group = ack == Ack::kDisk ? Ack::kMemory : ack},
                            deadline, std::move(done));
  }
  void Await(Ack ack, uint64_t index, int name) {
    Await(ack, index, MonoTime::InfiniteFuture(), answers_.For(name));
  }

  // The watermarks.
  std::atomic<uint64_t> durable_{0};
  std::atomic<uint64_t> committed_{0};

  Answers answers_;
  ManualClock clock_;
  Signal disk_;
  Executor executor_;
  AckWaiter waiter_{[this] {
                      return AckProgress{.durable = durable_,
                                         .group = {.epoch = kEpoch, .index = committed_},
                                         .health = {},
                                         .disk = {}};
                    },
                    disk_, &executor_, clock_, /*permits=*/100};
  std::atomic<uint64_t> number_{0};  // the last operation's
};

TEST_F(AckWaiterTest, SixtyFourWritesAreServedAsOneGroup) {
  for (const Ack ack : {Ack::kDisk, Ack::kQuorum}) {
    const size_t result = answers_.Now().size();
    const uint64_t from = durable_;
    for (int i = 1; i <= 64; ++i) Await(ack, from + i, i);
    const uint64_t before = waiter_.polls();
    (ack == Ack::kDisk ? durable_ : committed_) = from + 64;
    if (ack == Ack::kDisk) {
      disk_.Notify();
    } else {
      waiter_.Moved();
    }
    const auto answers = answers_.Await(result + 64);
    ASSERT_EQ(answers.size(), result + 64);
    for (size_t i = 0; i < 64; ++i) {
      EXPECT_EQ(answers[result + i].name, static_cast<int>(i + 1));
      EXPECT_TRUE(answers[result + i].status.ok());
    }
    // One poll serves the group. At most two more may follow from the first writes.
    EXPECT_LE(waiter_.polls() - before, 3u);
    durable_ = committed_ = from + 64;
  }
}

TEST_F(AckWaiterTest, TheCallbacksOfAGroupSendOnceWhenAllHaveRun) {
  int called = 0;
  std::promise<int> sent_after;  // throws if it is set twice
  for (uint64_t index = 1; index <= 3; ++index) {
    Await(Ack::kQuorum, index, MonoTime::InfiniteFuture(), [&](const auto&) {
      ++called;
      waiter_.OncePerBatch([&] { sent_after.set_value(called); });
    });
  }
  committed_ = 3;
  waiter_.Moved();
  EXPECT_EQ(sent_after.get_future().get(), 3);
  waiter_.Stop();
}

TEST_F(AckWaiterTest, AnInlineAnswerIsThereWhenTheCommitHasBeenReported) {
  waiter_.Await(Permit(),
                {.epoch = kEpoch, .receipt = {{1, 9, 2}, Ack::kMemory}, .to_group = Ack::kQuorum},
                MonoTime::InfiniteFuture(), answers_.For(1), AckDelivery::kInline);
  committed_ = 1;
  waiter_.Moved();
  EXPECT_TRUE(answers_.Now().empty());
  committed_ = 2;
  waiter_.Moved();
  ASSERT_EQ(answers_.Now().size(), 1u);
  EXPECT_TRUE(answers_.Now()[0].status.ok());
  EXPECT_EQ(waiter_.outstanding(), 0u);
}

TEST_F(AckWaiterTest, OncePerGroupRunsImmediatelyOutsideAGroupOfCallbacks) {
  bool sent = false;
  waiter_.OncePerBatch([&] { sent = true; });
  EXPECT_TRUE(sent);
}

TEST_F(AckWaiterTest, AnAckThatIsAlreadyReachedIsAnsweredAtOnce) {
  durable_ = committed_ = 9;
  Await(Ack::kMemory, 9, 1);
  Await(Ack::kDisk, 9, 2);
  Await(Ack::kQuorum, 9, 3);
  EXPECT_EQ(answers_.Await(3).size(), 3u);
}

TEST_F(AckWaiterTest, ADeadlineIsAnswered) {
  Await(Ack::kDisk, 5, clock_.Mono() + absl::Seconds(5), answers_.For(1));
  Await(Ack::kQuorum, 5, clock_.Mono() + absl::Seconds(9), answers_.For(2));
  clock_.Advance(absl::Seconds(5));
  waiter_.Moved();
  ASSERT_EQ(answers_.Await(1).size(), 1u);
  EXPECT_TRUE(absl::IsDeadlineExceeded(answers_.Now()[0].status));
  clock_.Advance(absl::Seconds(5));
  waiter_.Moved();
  EXPECT_EQ(answers_.Await(2).size(), 2u);
}

TEST_F(AckWaiterTest, CancellingEndsOneWaitAndOnlyOnce) {
  Await(Ack::kDisk, 5, 1);
  const uint64_t first = number_;
  Await(Ack::kDisk, 5, 2);
  waiter_.Cancel(first);
  waiter_.Cancel(first);
  ASSERT_EQ(answers_.Await(1).size(), 1u);
  EXPECT_TRUE(absl::IsCancelled(answers_.Now()[0].status));
  durable_ = 5;
  disk_.Notify();
  ASSERT_EQ(answers_.Await(2).size(), 2u);
  EXPECT_EQ(answers_.Now()[1].name, 2);
  EXPECT_TRUE(answers_.Now()[1].status.ok());
  waiter_.Cancel(first);
}

TEST_F(AckWaiterTest, WithoutAPermitACallIsRefusedAndAnAnswerReleasesOne) {
  for (int i = 0; i < 100; ++i) Await(Ack::kDisk, 5, i);
  EXPECT_TRUE(absl::IsResourceExhausted(waiter_.AcquirePermit().status()));
  durable_ = 5;
  disk_.Notify();
  EXPECT_EQ(answers_.Await(100).size(), 100u);
  waiter_.Answer(Permit(), answers_.For(100), Receipt{});
  EXPECT_EQ(answers_.Await(101).size(), 101u);
}

// Refused operations take no memory, however long the callback thread is busy.
TEST_F(AckWaiterTest, RefusalsForLackOfPermitsDoNotGatherBehindABlockedCallback) {
  std::promise<void> release;
  executor_.Post([&] { release.get_future().wait(); });
  for (int i = 0; i < 100; ++i) Await(Ack::kMemory, 1, i);
  for (int i = 0; i < 100'000; ++i)
    EXPECT_TRUE(absl::IsResourceExhausted(waiter_.AcquirePermit().status()));
  EXPECT_LE(executor_.waiting(), 2u);
  release.set_value();
  EXPECT_EQ(answers_.Await(100).size(), 100u);
  waiter_.Answer(Permit(), answers_.For(100), Receipt{});
}

TEST_F(AckWaiterTest, AnOperationMayBeginTheNextOneInItsAnswer) {
  for (int i = 0; i < 99; ++i) Await(Ack::kDisk, 5, i);
  std::promise<void> last;
  int left = 50;
  std::function<void(absl::StatusOr<Receipt>)> next = [&](const absl::StatusOr<Receipt>&) {
    if (--left == 0) return last.set_value();
    Await(Ack::kMemory, 1, MonoTime::InfiniteFuture(), next);
  };
  Await(Ack::kMemory, 1, MonoTime::InfiniteFuture(), next);
  last.get_future().wait();
}

TEST_F(AckWaiterTest, StopAnswersAllOnTheCallbackThreadAndAcceptsNothingMore) {
  bool on_its_thread = false;
  Await(Ack::kDisk, 5, MonoTime::InfiniteFuture(), [&](const absl::StatusOr<Receipt>& answer) {
    on_its_thread = executor_.IsCurrentThread();
    EXPECT_TRUE(absl::IsCancelled(answer.status()));
    // Some callers retry after each failure.
    EXPECT_TRUE(absl::IsCancelled(waiter_.AcquirePermit().status()));
  });
  Await(Ack::kQuorum, 5, 1);
  waiter_.Stop();
  EXPECT_TRUE(on_its_thread);
  ASSERT_EQ(answers_.Now().size(), 1u);
  EXPECT_TRUE(absl::IsCancelled(answers_.Now()[0].status));
  waiter_.Stop();
  waiter_.Cancel(number_);
}

// A write that is in progress while the node is destroyed already has its permit. So its callback
// is called, and the destructor waits for that.
TEST_F(AckWaiterTest, AnOperationBegunBeforeStopIsAnsweredHoweverLateItArrives) {
  AckWaiter::Permit permits[] = {Permit(), Permit(), Permit()};
  std::atomic<bool> stopped{false};
  std::thread end([&] {
    waiter_.Stop();
    stopped = true;
  });
  while (waiter_.AcquirePermit().ok()) std::this_thread::yield();
  EXPECT_FALSE(stopped);
  waiter_.Answer(std::move(permits[0]), answers_.For(1), absl::InternalError("refused"));
  waiter_.Await(std::move(permits[1]), {.epoch = kEpoch, .receipt = {{1, 9, 7}, Ack::kMemory}},
                clock_.Mono(), answers_.For(2));
  EXPECT_FALSE(stopped);
  waiter_.Await(std::move(permits[2]),
                {.epoch = kEpoch, .receipt = {{1, 9, 8}, Ack::kMemory}, .to_disk = true},
                MonoTime::InfiniteFuture(), answers_.For(3));
  end.join();
  const auto result = answers_.Now();
  ASSERT_EQ(result.size(), 3u);
  EXPECT_TRUE(absl::IsInternal(result[0].status));
  EXPECT_TRUE(result[1].status.ok());
  EXPECT_TRUE(absl::IsCancelled(result[2].status));
  EXPECT_EQ(ReceiptOf(result[2].status)->index, 8u);
}

// Three threads add waiters while both watermarks move: every waiter is answered.
TEST_F(AckWaiterTest, EveryWaiterIsAnsweredUnderConcurrency) {
  constexpr int kEach = 2000;
  std::vector<std::thread> threads;
  std::atomic<uint64_t> last{0};
  for (int t = 0; t < 2; ++t) {
    threads.emplace_back([&, t] {
      for (int i = 0; i < kEach; ++i) {
        absl::StatusOr<AckWaiter::Permit> permit;
        while (!(permit = waiter_.AcquirePermit()).ok()) std::this_thread::yield();
        const uint64_t number =
            waiter_.Await(*std::move(permit),
                          {.epoch = kEpoch,
                           .receipt = {{1, 9, ++last}, Ack::kMemory},
                           .to_disk = t == 0,
                           .to_group = i % 2 == 0 ? Ack::kQuorum : Ack::kMemory},
                          MonoTime::InfiniteFuture(), answers_.For(i));
        if (i % 7 == 0) waiter_.Cancel(number);
      }
    });
  }
  std::atomic<bool> stop{false};
  threads.emplace_back([&] {
    while (!stop) {
      committed_ = last.load();
      waiter_.Moved();
      durable_ = last.load();
      disk_.Notify();
      std::this_thread::yield();
    }
  });
  EXPECT_EQ(answers_.Await(2 * kEach).size(), 2u * kEach);
  stop = true;
  for (std::thread& thread : threads) thread.join();
  EXPECT_EQ(answers_.Now().size(), 2u * kEach);
}

}  // namespace
}  // namespace vigil
