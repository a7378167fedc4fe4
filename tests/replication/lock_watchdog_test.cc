#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "replication/watchdog.h"

namespace vigil::replication {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class LockWatchdogTest : public testing::Test {
 protected:
  // Looks every second, with a patience of two. Returns all that it has found.
  std::vector<uint64_t> Watch(int seconds, const std::vector<LockHolder>& holders) {
    std::vector<uint64_t> found;
    for (int i = 0; i < seconds; ++i) {
      now_ = now_ + absl::Seconds(1);
      for (const uint64_t id : locks_.FindHanging(now_, holders, absl::Seconds(2)))
        found.push_back(id);
    }
    return found;
  }

  static constexpr absl::Duration kBusyAfter = absl::Seconds(5);
  LockWatchdog locks_;
  MonoTime now_;
};

TEST_F(LockWatchdogTest, AHolderCountsAsHungAfterItsTimeLimitPlusAGracePeriod) {
  EXPECT_THAT(Watch(8, {{7, kBusyAfter}}), IsEmpty());
  EXPECT_FALSE(locks_.hangs());
  EXPECT_THAT(Watch(1, {{7, kBusyAfter}}), ElementsAre(7u));
  EXPECT_THAT(Watch(100, {{7, kBusyAfter}}), IsEmpty()) << "it is told once";
  EXPECT_TRUE(locks_.hangs());
  Watch(1, {{8, kBusyAfter}});
  EXPECT_FALSE(locks_.hangs());
}

TEST_F(LockWatchdogTest, HoldersThatFollowEachOtherDoNotAddUp) {
  for (uint64_t id = 1; id < 100; ++id) EXPECT_THAT(Watch(6, {{id, kBusyAfter}}), IsEmpty());
}

TEST_F(LockWatchdogTest, AHolderWithALongTimeLimitDoesNotHideAnotherHungHolder) {
  EXPECT_THAT(Watch(1000, {{1, absl::InfiniteDuration()}, {2, kBusyAfter}}), ElementsAre(2u));
}

TEST_F(LockWatchdogTest, APauseOfTheWholeProcessIsNotTheHoldersFault) {
  Watch(1, {{7, absl::ZeroDuration()}});
  now_ = now_ + absl::Hours(1);
  EXPECT_THAT(Watch(2, {{7, absl::ZeroDuration()}}), IsEmpty());
  EXPECT_THAT(Watch(1, {{7, absl::ZeroDuration()}}), ElementsAre(7u));
}

}  // namespace
}  // namespace vigil::replication
