#include "engine/log/sync_waiters.h"

#include <gtest/gtest.h>

namespace vigil::engine {
namespace {

constexpr MonoTime kAtOnce{};

TEST(SyncWaiters, AWaiterIsWokenByTheRunningSyncThatCoversIt) {
  SyncWaiters waiters;
  waiters.Begin(100);
  const auto ticket = waiters.TicketFor(100);
  EXPECT_FALSE(waiters.Await(ticket, kAtOnce));
  waiters.End();
  EXPECT_TRUE(waiters.Await(ticket, kAtOnce));
}

TEST(SyncWaiters, AWaiterThatArrivesDuringASyncSleepsUntilTheNextSync) {
  SyncWaiters waiters;
  waiters.Begin(100);
  const auto ticket = waiters.TicketFor(101);
  waiters.End();
  EXPECT_FALSE(waiters.Await(ticket, kAtOnce));
  waiters.Begin(102);
  EXPECT_FALSE(waiters.Await(ticket, kAtOnce));
  waiters.End();
  EXPECT_TRUE(waiters.Await(ticket, kAtOnce));
}

// Even if an earlier sync had the index, which may now belong to another data set.
TEST(SyncWaiters, WithoutARunningSyncAllWaitersWaitForTheNextSync) {
  SyncWaiters waiters;
  for (int i = 0; i < 3; ++i) {
    waiters.Begin(100);
    waiters.End();
    const auto ticket = waiters.TicketFor(50);
    EXPECT_FALSE(waiters.Await(ticket, kAtOnce));
    waiters.Begin(60);
    waiters.End();
    EXPECT_TRUE(waiters.Await(ticket, kAtOnce));
  }
}

TEST(SyncWaiters, WakeAllWakesTheWaitersOfBothSyncs) {
  SyncWaiters waiters;
  waiters.Begin(100);
  const auto now = waiters.TicketFor(100);
  const auto next = waiters.TicketFor(101);
  waiters.WakeAll();
  EXPECT_TRUE(waiters.Await(now, kAtOnce));
  EXPECT_TRUE(waiters.Await(next, kAtOnce));
}

}  // namespace
}  // namespace vigil::engine
