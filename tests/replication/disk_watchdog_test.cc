#include <gtest/gtest.h>

#include "replication/watchdog.h"

namespace vigil::replication {
namespace {

constexpr absl::Duration kDiskPatience = absl::Seconds(5);

MonoTime Second(int64_t seconds) { return {seconds * 1'000'000'000}; }

TEST(DiskWatchdog, ADiskHangsThatLacksWhatIsAwaited) {
  DiskWatchdog disk;
  for (int s = 0; s <= 5; ++s) disk.Look(Second(s), 7, /*awaited=*/s > 0);
  EXPECT_FALSE(disk.Hangs(kDiskPatience));
  disk.Look(Second(6), 7, /*awaited=*/true);
  EXPECT_TRUE(disk.Hangs(kDiskPatience));
  disk.Look(Second(7), 8, /*awaited=*/true);
  EXPECT_FALSE(disk.Hangs(kDiskPatience)) << "it has taken a record";
}

TEST(DiskWatchdog, AnIdleDiskDoesNotHang) {
  DiskWatchdog disk;
  for (int s = 0; s < 100; ++s) disk.Look(Second(s), 7, /*awaited=*/false);
  EXPECT_FALSE(disk.Hangs(kDiskPatience));
}

TEST(DiskWatchdog, AShortPatienceIsNotTakenAtItsWord) {
  DiskWatchdog disk;
  disk.Look(Second(0), 7, /*awaited=*/false);
  disk.Look(Second(2), 7, /*awaited=*/true);
  EXPECT_FALSE(disk.Hangs(absl::Milliseconds(1)));
  disk.Look(Second(3), 7, /*awaited=*/true);
  EXPECT_TRUE(disk.Hangs(absl::Milliseconds(1)));
}

}  // namespace
}  // namespace vigil::replication
