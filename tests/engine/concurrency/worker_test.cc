#include "engine/concurrency/worker.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <future>

#include "tests/support/fakes/no_new_threads.h"

namespace vigil {
namespace {

// Counts events, for one thread that awaits them one by one.
class Occurrences {
 public:
  void Add() { added_.Notify(); }
  void AwaitNext() { added_.WaitPast(awaited_++, MonoTime::InfiniteFuture()); }
  void SkipAll() { awaited_ = added_.Seen(); }
  bool any() const { return added_.Seen() > awaited_; }

 private:
  Signal added_;
  uint64_t awaited_ = 0;
};

class WorkerTest : public testing::Test {
 protected:
  struct AtThreadEnd {
    ~AtThreadEnd() { ended.Add(); }
    Occurrences& ended;
  };

  MonoTime Step() {
    thread_local const AtThreadEnd at_end{ended_};
    EXPECT_TRUE(worker_.IsCurrent());
    stepped_.Add();
    return Worker::kIdle;
  }

  // Static: the thread still uses it when it has left the worker.
  static inline Occurrences ended_;
  Occurrences stepped_;
  Worker worker_{"test", [this] { return Step(); }};
};

TEST_F(WorkerTest, ItsThreadEndsWhenIdleAndAnotherBeginsWhenItIsWoken) {
  ended_.SkipAll();
  ASSERT_TRUE(worker_.Wake());
  stepped_.AwaitNext();
  ended_.AwaitNext();
  ASSERT_TRUE(worker_.Wake());
  stepped_.AwaitNext();
  EXPECT_FALSE(worker_.IsCurrent());
}

TEST_F(WorkerTest, WorkThatRecursKeepsItsThread) {
  ended_.SkipAll();
  const MonoTime begun = SystemClock().Mono();
  ASSERT_TRUE(worker_.Wake());
  ended_.AwaitNext();
  stepped_.SkipAll();
  ASSERT_TRUE(worker_.Wake());
  if (SystemClock().Mono() - begun >= Worker::kLingerIfRecurring)
    GTEST_SKIP() << "the machine has stalled";
  stepped_.AwaitNext();
  stepped_.AwaitNext();  // after kLinger, when the first thread had ended
}

TEST_F(WorkerTest, ARefusedThreadIsReportedAndStartedByALaterRetry) {
  {
    const NoNewThreads limit;
    EXPECT_TRUE(worker_.Retry()) << "there is nothing to repeat";
    EXPECT_TRUE(absl::IsResourceExhausted(worker_.Hold()));
    EXPECT_FALSE(worker_.Wake());
    EXPECT_FALSE(worker_.Retry());
  }
  EXPECT_TRUE(worker_.Retry());
  stepped_.AwaitNext();
}

TEST_F(WorkerTest, WhileItIsHeldItNeedsNoNewThread) {
  ASSERT_TRUE(worker_.Hold().ok());
  const NoNewThreads limit;
  stepped_.AwaitNext();
  stepped_.AwaitNext();  // after kLinger, when it would have ended
  EXPECT_TRUE(worker_.Wake());
  worker_.Release();
}

TEST_F(WorkerTest, NoStepBeginsAfterStop) {
  worker_.Stop();
  worker_.Wake();
  worker_.Stop();
  EXPECT_FALSE(stepped_.any());
}

TEST(Worker, RunsItsStepAgainAtTheTimeThatItReturned) {
  int steps = 0;
  std::promise<void> third;
  Worker worker("test", [&] {
    if (++steps < 3) return SystemClock().Mono() + absl::Milliseconds(1);
    if (steps == 3) third.set_value();
    return Worker::kIdle;
  });
  worker.Wake();
  third.get_future().wait();
}

}  // namespace
}  // namespace vigil
