#include "vigil/internal/tasks/deadline_timer.h"

#include <gtest/gtest.h>

#include <future>

namespace vigil {
namespace {

TEST(DeadlineTimer, ChecksAtTheEarliestDeadlineAndAgainWhileWaitsRemain) {
  const SystemClock clock;
  Executor executor;
  const MonoTime first = clock.Mono() + absl::Milliseconds(1);
  int checks = 0;
  std::promise<void> no_waits_remain;
  DeadlineTimer timer(executor, clock, [&](MonoTime now) {
    EXPECT_GE(now, first + absl::Milliseconds(checks));
    if (++checks < 2) return first + absl::Milliseconds(1);
    no_waits_remain.set_value();
    return MonoTime::InfiniteFuture();
  });
  timer.Began(first + absl::Hours(1));
  timer.Began(first);
  no_waits_remain.get_future().wait();
}

}  // namespace
}  // namespace vigil
