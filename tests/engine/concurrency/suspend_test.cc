// A time namespace shifts CLOCK_BOOTTIME against CLOCK_MONOTONIC, as a suspend of the machine does.
#include <gtest/gtest.h>
#include <sched.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <cstdint>
#include <fstream>

#include "engine/concurrency/clock.h"
#include "engine/concurrency/futex.h"
#include "engine/concurrency/mutex.h"

namespace vigil::suspend_test {
namespace {

enum Result { kRight, kNoNamespace, kClockHasStopped, kWaitEndsEarly, kWaitHangs };

Result RunInChild(const auto& function) {
  const pid_t child = fork();
  if (child == 0) _exit(function());
  int status = 0;
  waitpid(child, &status, 0);
  return WIFEXITED(status) ? static_cast<Result>(WEXITSTATUS(status)) : kWaitHangs;
}

Result CheckClockAndWaits(MonoTime before) {
  alarm(60);
  const SystemClock clock;
  if (clock.Mono() - before < absl::Hours(1)) return kClockHasStopped;
  MonoTime deadline = clock.Mono() + absl::Milliseconds(1);
  const std::atomic<uint64_t> word{0};
  while (FutexWait(word, 0, deadline)) continue;
  if (clock.Mono() < deadline) return kWaitEndsEarly;
  Mutex mu;
  CondVar never;
  const MutexLock lock(mu);
  deadline = clock.Mono() + absl::Milliseconds(1);
  while (never.WaitUntil(mu, deadline)) continue;
  return clock.Mono() < deadline ? kWaitEndsEarly : kRight;
}

TEST(SystemClock, CountsASuspendAndLaterWaitsEndInTime) {
  const MonoTime before = SystemClock().Mono();
  const Result result = RunInChild([&] {
    if (unshare(CLONE_NEWTIME) != 0 && unshare(CLONE_NEWUSER | CLONE_NEWTIME) != 0)
      return kNoNamespace;
    if (!(std::ofstream("/proc/self/timens_offsets") << "boottime 3600 0\n" << std::flush))
      return kNoNamespace;
    return RunInChild([&] { return CheckClockAndWaits(before); });
  });
  if (result == kNoNamespace) GTEST_SKIP() << "this process may not create a time namespace";
  EXPECT_EQ(result, kRight);
}

}  // namespace
}  // namespace vigil::suspend_test
