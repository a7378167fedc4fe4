#include "engine/concurrency/scheduler.h"

#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <list>
#include <semaphore>
#include <utility>

#include "engine/concurrency/signal.h"

namespace vigil {
namespace {

TEST(Scheduler, AStepRunsAtItsTimeAndAfterAWakeThatCameDuringIt) {
  Scheduler scheduler("vigil-test", 2);
  std::promise<void> third;
  int steps = 0;
  MonoTime time;
  Scheduler::Job job(scheduler, [&] {
    if (++steps == 1) return time = SystemClock().Mono() + absl::Milliseconds(5);
    EXPECT_GE(SystemClock().Mono(), time);
    if (steps == 2) {
      job.Wake();
    } else {
      third.set_value();
    }
    return Scheduler::kIdle;
  });
  ASSERT_TRUE(job.Start().ok());
  third.get_future().wait();
  job.Stop();
  job.Wake();
  EXPECT_EQ(steps, 3);
}

// As many jobs as threads are slow once, and would then hang.
TEST(Scheduler, SlowJobsLeaveAThreadToTheOthers) {
  Scheduler scheduler("vigil-test", 2);
  std::counting_semaphore<> hanging(0), released(0), was_slow(0);
  std::list<Scheduler::Job> slow;
  for (int i = 0; i < 2; ++i) {
    slow.emplace_back(scheduler, [&, is_first = true]() mutable {
      if (std::exchange(is_first, false)) {
        Signal().WaitPast(0, SystemClock().Mono() + Scheduler::kSlowStep);
        was_slow.release();
        return MonoTime{};
      }
      hanging.release();
      released.acquire();
      return Scheduler::kIdle;
    });
    ASSERT_TRUE(slow.back().Start().ok());
  }
  for (int i = 0; i < 2; ++i) was_slow.acquire();
  hanging.acquire();

  std::promise<void> ran;
  Scheduler::Job quick(scheduler, [&] {
    ran.set_value();
    return Scheduler::kIdle;
  });
  EXPECT_TRUE(quick.Start().ok());
  EXPECT_EQ(ran.get_future().wait_for(std::chrono::seconds(30)), std::future_status::ready);
  released.release(2);
  hanging.acquire();  // the other slow job gets its turn, too
}

}  // namespace
}  // namespace vigil
