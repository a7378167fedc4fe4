#include <gtest/gtest.h>

#include "replication/watchdog.h"

namespace vigil::replication {
namespace {

constexpr absl::Duration kDiskPatience = absl::Seconds(2);

// A disk with writes of a given length, one after the other. It is looked at every 50 ms.
class WatchedDisk {
 public:
  // Returns the watchdog's last answer.
  bool Write(int times, absl::Duration each, bool awaited = true) {
    constexpr absl::Duration kTick = absl::Milliseconds(50);
    bool hangs = false;
    for (int i = 0; i < times; ++i, ++held_) {
      for (absl::Duration left = each; left > absl::ZeroDuration(); left -= kTick) {
        now_ = now_ + kTick;
        hangs = watchdog_.Hangs(now_, held_, awaited, kDiskPatience);
      }
    }
    return hangs;
  }

 private:
  DiskWatchdog watchdog_;
  MonoTime now_;
  uint64_t held_ = 1;
};

TEST(DiskWatchdog, ADiskHangsIfAnAwaitedWriteDoesNotComplete) {
  EXPECT_FALSE(WatchedDisk().Write(1, absl::Seconds(2)));
  WatchedDisk disk;
  EXPECT_TRUE(disk.Write(1, absl::Milliseconds(2500)));
  EXPECT_FALSE(disk.Write(20, absl::Milliseconds(50))) << "it works again";
}

TEST(DiskWatchdog, ADiskHangsIfEachWriteIsSlow) {
  WatchedDisk disk;
  EXPECT_FALSE(disk.Write(1, absl::Milliseconds(1500)));
  EXPECT_TRUE(disk.Write(2, absl::Milliseconds(1500)));
  EXPECT_TRUE(disk.Write(1, absl::Milliseconds(250))) << "also between two";
}

TEST(DiskWatchdog, ABusyDiskDoesNotHang) {
  WatchedDisk disk;
  for (int i = 0; i < 100; ++i) {
    EXPECT_FALSE(disk.Write(1, absl::Milliseconds(1500)));
    EXPECT_FALSE(disk.Write(15, absl::Milliseconds(100)));
  }
  EXPECT_FALSE(disk.Write(1000, absl::Milliseconds(500)));
}

TEST(DiskWatchdog, AnIdleDiskDoesNotHang) {
  EXPECT_FALSE(WatchedDisk().Write(1, absl::Seconds(100), /*awaited=*/false));
}

}  // namespace
}  // namespace vigil::replication
