#include "engine/log/sync_waiters.h"

#include <gtest/gtest.h>

namespace vigil::engine {
namespace {

constexpr MonoTime kAtOnce{};

TEST(SyncWaiters, WhoseSyncRunsIsWokenByIt) {
  SyncWaiters turns;
  turns.Begin(100);
  const auto turn = turns.Of(100);
  EXPECT_FALSE(turns.Await(turn, kAtOnce));
  turns.End();
  EXPECT_TRUE(turns.Await(turn, kAtOnce));
}

TEST(SyncWaiters, WhoComesWhileOneRunsSleepsUntilTheNext) {
  SyncWaiters turns;
  turns.Begin(100);
  const auto turn = turns.Of(101);
  turns.End();
  EXPECT_FALSE(turns.Await(turn, kAtOnce));
  turns.Begin(102);
  EXPECT_FALSE(turns.Await(turn, kAtOnce));
  turns.End();
  EXPECT_TRUE(turns.Await(turn, kAtOnce));
}

// Even if an earlier sync had the index, which may now belong to another data
// set.
TEST(SyncWaiters, WhileNoneRunsEverybodyWaitsForTheNext) {
  SyncWaiters turns;
  for (int i = 0; i < 3; ++i) {
    turns.Begin(100);
    turns.End();
    const auto turn = turns.Of(50);
    EXPECT_FALSE(turns.Await(turn, kAtOnce));
    turns.Begin(60);
    turns.End();
    EXPECT_TRUE(turns.Await(turn, kAtOnce));
  }
}

TEST(SyncWaiters, WakeAllWakesBothTurns) {
  SyncWaiters turns;
  turns.Begin(100);
  const auto now = turns.Of(100);
  const auto next = turns.Of(101);
  turns.WakeAll();
  EXPECT_TRUE(turns.Await(now, kAtOnce));
  EXPECT_TRUE(turns.Await(next, kAtOnce));
}

}  // namespace
}  // namespace vigil::engine
