#include "replication/watchdog.h"

#include <algorithm>
#include <utility>

namespace vigil::replication {

bool Watchdog::Missing(MonoTime now, absl::Duration patience) {
  MutexLock lock(mu_);
  const int64_t beat_ns = beat_ns_;
  if (beat_ns != seen_ns_ || now.ns < beat_ns || now - checked_at_ > patience / 2) since_ = now;
  seen_ns_ = beat_ns;
  checked_at_ = now;
  return now - since_ > patience;
}

bool DiskWatchdog::Hangs(MonoTime now, uint64_t held, bool awaited, absl::Duration patience) {
  if (std::exchange(held_, held) != held || !awaited) moved_at_ = now;
  const absl::Duration passed = now - std::exchange(checked_at_, now);
  overdue_ += now - moved_at_ > kOverdueAfter ? passed : -passed;
  // Cap the accumulated delay a little above `patience`. The margin keeps the result true between
  // the end of one slow write and the time when the next write becomes overdue.
  overdue_ = std::clamp(overdue_, absl::ZeroDuration(), patience + 2 * kOverdueAfter);
  return overdue_ > patience;
}

std::vector<uint64_t> LockWatchdog::FindHanging(MonoTime now,
                                                const std::vector<LockHolder>& holders,
                                                absl::Duration patience) {
  const absl::Duration passed = std::min(now - checked_at_, patience / 2);
  checked_at_ = now;
  const std::map<uint64_t, Seen> before = std::exchange(seen_, {});
  std::vector<uint64_t> found;
  for (const LockHolder& holder : holders) {
    Seen& seen = seen_[holder.id];
    const auto earlier = before.find(holder.id);
    if (earlier == before.end()) continue;
    seen = {earlier->second.time + passed, earlier->second.hangs};
    if (seen.time > holder.busy_after + patience && !std::exchange(seen.hangs, true)) {
      found.push_back(holder.id);
    }
  }
  return found;
}

bool LockWatchdog::hangs() const {
  return std::ranges::any_of(seen_, [](const auto& each) { return each.second.hangs; });
}

}  // namespace vigil::replication
