// DiskWatchdog: notices a disk that hangs. Such a disk reports no error, but what is
// written to it never arrives.
//
// Thread-safety: thread-compatible.
#ifndef VIGIL_REPLICATION_DISK_WATCHDOG_H_
#define VIGIL_REPLICATION_DISK_WATCHDOG_H_

#include <algorithm>
#include <cstdint>

#include "absl/time/time.h"
#include "engine/base/clock.h"

namespace vigil::replication {

class DiskWatchdog {
 public:
  // A healthy disk has shorter stalls.
  static constexpr absl::Duration kPatienceMin = absl::Seconds(2);

  // Call this regularly. `held`: the last record that the disk has. `awaited`:
  // it should have more by now.
  void Look(MonoTime now, uint64_t held, bool awaited) {
    if (held != held_ || !awaited) moved_at_ = now;
    held_ = held;
    looked_at_ = now;
  }

  // Whether it had taken nothing for `patience`, or kPatienceMin if that is
  // longer, at the last look.
  bool Hangs(absl::Duration patience) const {
    return looked_at_ - moved_at_ > std::max(patience, kPatienceMin);
  }

 private:
  uint64_t held_ = 0;
  MonoTime moved_at_;
  MonoTime looked_at_;
};

}  // namespace vigil::replication

#endif  // VIGIL_REPLICATION_DISK_WATCHDOG_H_
