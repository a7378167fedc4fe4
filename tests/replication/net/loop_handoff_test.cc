#include "replication/net/loop_handoff.h"

#include <gtest/gtest.h>

#include <atomic>
#include <thread>

namespace vigil::replication {
namespace {

TEST(LoopHandoff, IsTakenFromAHolderWhoIsStillBusyWithTheSamePiece) {
  LoopHandoff baton;
  uint64_t seen = 0;
  const uint64_t work = baton.Begin();
  EXPECT_FALSE(baton.TakeIfStuck(seen));  // perhaps it has just begun
  EXPECT_TRUE(baton.TakeIfStuck(seen));
  EXPECT_FALSE(baton.End(work));
}

TEST(LoopHandoff, StaysWithAHolderWhoMakesProgress) {
  LoopHandoff baton;
  uint64_t seen = 0;
  for (int i = 0; i < 3; ++i) {
    const uint64_t work = baton.Begin();
    EXPECT_FALSE(baton.TakeIfStuck(seen));
    EXPECT_TRUE(baton.End(work));
  }
}

TEST(LoopHandoff, StaysWithAHolderWhoHasNothingToDo) {
  LoopHandoff baton;
  uint64_t seen = 0;
  EXPECT_TRUE(baton.End(baton.Begin()));
  for (int i = 0; i < 3; ++i) EXPECT_FALSE(baton.TakeIfStuck(seen));
}

TEST(LoopHandoff, WhoHasLostItDoesNotGetItBackFromTheNextHolder) {
  LoopHandoff baton;
  uint64_t seen = 0;
  const uint64_t lost = baton.Begin();
  baton.TakeIfStuck(seen);
  ASSERT_TRUE(baton.TakeIfStuck(seen));
  const uint64_t next = baton.Begin();
  EXPECT_FALSE(baton.End(lost));
  EXPECT_TRUE(baton.End(next));
}

TEST(LoopHandoff, HasOneHolderAtATime) {
  constexpr int kPolls = 10'000;
  LoopHandoff baton;
  std::atomic<int> taken{0};
  std::atomic<bool> done{false};
  int polls = 0;  // without a lock: only the holder touches it between works
  const auto hold = [&] {
    while (++polls < kPolls) {
      const bool blocks = polls % 100 == 0;
      const int before = taken;
      const uint64_t work = baton.Begin();
      while (blocks && taken == before) std::this_thread::yield();
      if (!baton.End(work)) return;
    }
    done = true;
  };
  const auto watch = [&] {
    for (uint64_t seen = 0; !done;) {
      if (!baton.TakeIfStuck(seen)) continue;
      ++taken;
      return true;
    }
    return false;
  };
  std::thread first([&] {
    do {
      hold();
    } while (watch());
  });
  std::thread second([&] {
    while (watch()) hold();
  });
  first.join();
  second.join();
  EXPECT_EQ(polls, kPolls);
  EXPECT_GE(taken, kPolls / 100 - 1);
}

}  // namespace
}  // namespace vigil::replication
