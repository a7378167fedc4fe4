#include "vigil/internal/tasks/deadline_timer.h"

#include <gtest/gtest.h>

#include <future>

namespace vigil {
namespace {

TEST(DeadlineTimer, ChecksAgainWhileWaitsRemainAndGivesEachItsGrace) {
  const SystemClock clock;
  Executor executor;
  int checks = 0;
  std::promise<void> no_waits_remain;
  DeadlineTimer timer(executor, clock, [&](MonoTime due) {
    EXPECT_GE(clock.Mono() - due, DeadlineTimer::kGrace);
    if (++checks < 2) return true;
    no_waits_remain.set_value();
    return false;
  });
  timer.Began();
  no_waits_remain.get_future().wait();
}

}  // namespace
}  // namespace vigil
