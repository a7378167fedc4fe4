#include "replication/net/loop_handoff.h"

#include <gtest/gtest.h>

#include <atomic>
#include <thread>

namespace vigil::replication {
namespace {

TEST(LoopHandoff, TheLoopIsTakenFromAThreadStuckInOneHandler) {
  LoopHandoff handoff;
  uint64_t seen = 0;
  const uint64_t work = handoff.Begin();
  EXPECT_FALSE(handoff.TakeIfStuck(seen));  // perhaps it has just begun
  EXPECT_TRUE(handoff.TakeIfStuck(seen));
  EXPECT_FALSE(handoff.End(work));
}

TEST(LoopHandoff, StaysWithAHolderWhoMakesProgress) {
  LoopHandoff handoff;
  uint64_t seen = 0;
  for (int i = 0; i < 3; ++i) {
    const uint64_t work = handoff.Begin();
    EXPECT_FALSE(handoff.TakeIfStuck(seen));
    EXPECT_TRUE(handoff.End(work));
  }
}

TEST(LoopHandoff, StaysWithAHolderWhoHasNothingToDo) {
  LoopHandoff handoff;
  uint64_t seen = 0;
  EXPECT_TRUE(handoff.End(handoff.Begin()));
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(handoff.TakeIfStuck(seen));
}

TEST(LoopHandoff, ADisplacedThreadDoesNotRegainTheLoopFromItsSuccessor) {
  LoopHandoff handoff;
  uint64_t seen = 0;
  const uint64_t lost = handoff.Begin();
  handoff.TakeIfStuck(seen);
  ASSERT_TRUE(handoff.TakeIfStuck(seen));
  const uint64_t next = handoff.Begin();
  EXPECT_FALSE(handoff.End(lost));
  EXPECT_TRUE(handoff.End(next));
}

TEST(LoopHandoff, TheWatchdogSlowsDownAndSleepsUntilThereIsWork) {
  LoopHandoff handoff;
  uint64_t seen = 0;
  absl::Duration pause = LoopHandoff::kPauseMin;
  const auto look = [&] {
    const uint64_t before = seen;
    EXPECT_FALSE(handoff.TakeIfStuck(seen));
    return pause = LoopHandoff::NextPause(pause, before, seen);
  };
  for (int i = 0; i < 10; ++i) {
    handoff.End(handoff.Begin());
    look();
  }
  EXPECT_EQ(pause, LoopHandoff::kPauseMax);
  EXPECT_EQ(look(), absl::InfiniteDuration());
  EXPECT_FALSE(handoff.HasWorkedSince(seen));
  handoff.Begin();
  EXPECT_TRUE(handoff.HasWorkedSince(seen));
  EXPECT_EQ(look(), LoopHandoff::kPauseMin);
}

TEST(LoopHandoff, HasOneHolderAtATime) {
  constexpr int kPolls = 10'000;
  LoopHandoff handoff;
  std::atomic<int> taken{0};
  std::atomic<bool> done{false};
  int polls = 0;  // without a lock: only the holder touches it between works
  const auto hold = [&] {
    while (++polls < kPolls) {
      const bool blocks = polls % 100 == 0;
      const int before = taken;
      const uint64_t work = handoff.Begin();
      while (blocks && taken == before) std::this_thread::yield();
      if (!handoff.End(work)) return;
    }
    done = true;
  };
  const auto watchdog = [&] {
    for (uint64_t seen = 0; !done;) {
      if (!handoff.TakeIfStuck(seen)) continue;
      ++taken;
      return true;
    }
    return false;
  };
  std::thread first([&] {
    do {
      hold();
    } while (watchdog());
  });
  std::thread second([&] {
    while (watchdog()) hold();
  });
  first.join();
  second.join();
  EXPECT_EQ(polls, kPolls);
  EXPECT_GE(taken, kPolls / 100 - 1);
}

}  // namespace
}  // namespace vigil::replication
